component(scheduler
  DEPS kubus_bus kubus_bus_host kubus_bus_kit kubus_codec kubus_confinement kubus_object kubus_placement kubus_pods kubus_quantity kubus_storage Boost::json
  TEST_DEPS kubus_bus_kit_testing)
