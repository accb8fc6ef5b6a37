optimize_less()
component(policy
  DEPS fmt::fmt kubus_base kubus_codec kubus_confinement kubus_object kubus_pods kubus_secrets kubus_selectors kubus_schema_api Boost::json
  TEST_DEPS kubus_bus_kit_testing)
