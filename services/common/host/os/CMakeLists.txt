component(os DEPS kubus_base)
