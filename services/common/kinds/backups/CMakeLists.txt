component(backups DEPS kubus_base kubus_bus_kit kubus_object kubus_schema_api Boost::json fmt::fmt)
