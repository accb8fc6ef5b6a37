component(bus_kit
  DEPS kubus_bus kubus_bus_metrics kubus_object kubus_codec kubus_patch kubus_selectors kubus_schema_bus kubus_schema_api
  TEST_DEPS kubus_bus_kit_testing)
add_subdirectory(testing)
