optimize_less()
component(bridge_route SRCS bridge.cc config.cc positions.cc route.cc http/url.cc sinks/file.cc sinks/nats_subjects.cc sinks/webhook.cc
  TESTS bridge_test.cc config_test.cc sinks/file_test.cc
  DEPS kubus_os kubus_bus kubus_bus_kit kubus_cloudevents kubus_codec kubus_quantity Boost::json
  TEST_DEPS kubus_bus_kit_testing)
component(bridge SRCS http/beast_client.cc MAIN main.cc
  TESTS http/beast_client_test.cc
  DEPS kubus_bridge_route kubus_bus_host kubus_http OpenSSL::SSL Boost::boost Threads::Threads)
