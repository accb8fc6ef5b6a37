component(balancing DEPS kubus_object kubus_schema_api)
