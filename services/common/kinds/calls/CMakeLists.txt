component(calls DEPS kubus_base kubus_requests kubus_schema_calls fmt::fmt)
