component(machine_ports DEPS kubus_base kubus_codec kubus_object kubus_schema_api Boost::json fmt::fmt)
