optimize_less()
component(gateway_registry DEPS kubus_gateway kubus_quantity kubus_registry)
