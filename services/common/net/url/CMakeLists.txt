optimize_less()
component(url DEPS fmt::fmt kubus_base kubus_validation)
