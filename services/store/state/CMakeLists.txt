component(store_state
  DEPS kubus_base kubus_schema kubus_node kubus_object kubus_history_file kubus_redaction kubus_retention kubus_schema_bus kubus_store_engine kubus_store_journal kubus_secrets kubus_inquiry PkgConfig::ZSTD fmt::fmt)
