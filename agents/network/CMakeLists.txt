optimize_least()
pkg_check_modules(LIBNL_ROUTE REQUIRED IMPORTED_TARGET libnl-route-3.0)
find_library(KUBUS_NFTABLES_LIBRARY nftables REQUIRED)
component(network
  DEPS kubus_interface kubus_os fmt::fmt ${KUBUS_NFTABLES_LIBRARY} kubus_node kubus_base kubus_bus_host kubus_bus_kit Boost::boost PkgConfig::LIBNL_ROUTE
  TEST_DEPS kubus_bus_kit_testing)
