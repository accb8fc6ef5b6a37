optimize_less()
component(test_requests DEPS kubus_bus_kit kubus_requests kubus_schema_recall Boost::json
  TEST_DEPS kubus_bus_kit_testing)
