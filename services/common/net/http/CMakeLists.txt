pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET GLOBAL libnghttp2>=1.52)
component(http DEPS kubus_base kubus_bus kubus_http_messages kubus_pki OpenSSL::SSL Boost::boost Threads::Threads PkgConfig::NGHTTP2)
