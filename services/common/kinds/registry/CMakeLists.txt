optimize_less()
component(registry DEPS kubus_base kubus_http kubus_image kubus_pushed Boost::json)
