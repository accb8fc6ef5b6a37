optimize_less()
component(replay
  DEPS kubus_bus kubus_bus_kit kubus_codec kubus_schema_bus Boost::json
  TEST_DEPS kubus_bus_sim)
