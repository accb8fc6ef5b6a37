component(requests DEPS kubus_base kubus_schema kubus_schema_requests fmt::fmt)
