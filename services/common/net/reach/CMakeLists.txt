optimize_less()
component(reach DEPS fmt::fmt kubus_bus_kit kubus_bytestream kubus_http_messages kubus_node kubus_url Boost::boost Threads::Threads
  TEST_DEPS kubus_bus_host kubus_bus_kit_testing kubus_bus_sim kubus_http kubus_pki)
