optimize_less()
component(node_settings DEPS kubus_base kubus_object kubus_quantity kubus_schema_api kubus_validation fmt::fmt)
