optimize_least()
pkg_check_modules(LIBNFS REQUIRED IMPORTED_TARGET libnfs)
component(cloud
  DEPS kubus_balancing kubus_bus kubus_bus_host kubus_bus_kit kubus_bus_nats kubus_codec kubus_machine_ports kubus_node kubus_object kubus_policy kubus_quantity kubus_schema_api kubus_storage Boost::json PkgConfig::LIBNFS
  TEST_DEPS kubus_bus_kit_testing)
