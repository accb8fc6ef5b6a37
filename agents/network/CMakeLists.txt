optimize_less()
pkg_check_modules(LIBNL_ROUTE REQUIRED IMPORTED_TARGET libnl-route-3.0)
component(network
  DEPS kubus_node kubus_base kubus_bus_host kubus_bus_kit Boost::boost PkgConfig::LIBNL_ROUTE
  TEST_DEPS kubus_bus_kit_testing)
