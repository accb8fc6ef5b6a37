component(streaming DEPS kubus_base kubus_bytestream kubus_http_messages Boost::json fmt::fmt)
