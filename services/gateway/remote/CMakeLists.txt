optimize_less()
component(gateway_remote DEPS kubus_options kubus_remote kubus_secrets kubus_usage
  TEST_DEPS kubus_bus_kit_testing kubus_bus_sim)
