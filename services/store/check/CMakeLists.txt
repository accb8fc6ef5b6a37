optimize_less()
component(store_check
  DEPS kubus_store_restore kubus_store_journal kubus_store_state kubus_schema_audit
  TEST_DEPS kubus_store_restore_testing)
