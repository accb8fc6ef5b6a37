optimize_less()
component(node_settings DEPS kubus_base kubus_quantity kubus_validation fmt::fmt)
