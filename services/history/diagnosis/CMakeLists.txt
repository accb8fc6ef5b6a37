optimize_less()
component(diagnosis
  DEPS kubus_codec kubus_inquiry kubus_machine_ports kubus_object kubus_pki kubus_schema_api kubus_selectors kubus_storage kubus_tls_entries Boost::json
  TEST_DEPS kubus_bus_kit_testing)
