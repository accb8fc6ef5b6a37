optimize_less()
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)
find_library(KUBUS_NFTABLES_LIBRARY nftables REQUIRED)
component(ingress
  DEPS kubus_os kubus_base kubus_bus_host kubus_bus_kit kubus_codec kubus_hosts kubus_image kubus_nginx kubus_node kubus_object kubus_pki kubus_policy kubus_schema_api kubus_secrets
       kubus_request_files kubus_selectors kubus_tls_entries Boost::json OpenSSL::SSL PkgConfig::PCRE2
       kubus_interface kubus_settings kubus_http_messages kubus_test_requests ${KUBUS_NFTABLES_LIBRARY}
  TEST_DEPS kubus_bus_kit_testing)
