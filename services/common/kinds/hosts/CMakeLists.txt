optimize_less()
component(hosts DEPS kubus_base kubus_object kubus_schema_api kubus_tls_entries fmt::fmt)
