component(backups DEPS kubus_base kubus_bus_kit kubus_object kubus_schema_api kubus_schema_user_backups Boost::json fmt::fmt)
