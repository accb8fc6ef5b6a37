optimize_less()
component(gateway_guests DEPS kubus_gateway kubus_streaming Boost::json fmt::fmt)
