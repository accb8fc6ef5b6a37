optimize_less()
component(node DEPS kubus_os kubus_base kubus_bus_kit kubus_object kubus_schema_api TEST_DEPS kubus_codec)
