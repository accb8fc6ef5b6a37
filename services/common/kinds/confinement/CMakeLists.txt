component(confinement DEPS fmt::fmt kubus_base kubus_object)
