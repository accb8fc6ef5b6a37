component(system DEPS kubus_base kubus_os fmt::fmt)
