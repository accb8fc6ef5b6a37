optimize_less()
component(nginx DEPS kubus_base kubus_url kubus_validation)
