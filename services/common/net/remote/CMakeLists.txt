component(remote
  DEPS kubus_bus_kit kubus_bytestream kubus_codec kubus_http kubus_os kubus_pki kubus_url Boost::json fmt::fmt)
