optimize_less()
component(redaction DEPS kubus_admission kubus_bus kubus_codec kubus_schema_bus Boost::json)
