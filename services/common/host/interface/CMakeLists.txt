optimize_less()
pkg_check_modules(NETLINK REQUIRED IMPORTED_TARGET libnl-3.0)
component(interface DEPS kubus_base kubus_os Boost::boost PkgConfig::NETLINK)
