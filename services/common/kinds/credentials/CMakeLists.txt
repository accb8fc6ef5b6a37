optimize_less()
component(credentials DEPS fmt::fmt kubus_codec kubus_object kubus_token Boost::json)
