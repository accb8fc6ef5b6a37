component(sockets DEPS kubus_base)
