pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
component(sqlite_copy DEPS kubus_base kubus_kubelet kubus_os PkgConfig::SQLITE)
