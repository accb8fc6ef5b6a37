optimize_less()
component(acme
  DEPS kubus_bus_host kubus_bus_kit kubus_codec kubus_hosts kubus_http kubus_object kubus_os kubus_pki kubus_secrets kubus_tls_entries kubus_url kubus_validation Boost::json
  TEST_DEPS kubus_bus_kit_testing)
