optimize_less()
component(usage DEPS kubus_bus_kit kubus_bus Boost::json TEST_DEPS kubus_bus_sim)
