optimize_less()
component(credentials DEPS fmt::fmt kubus_codec kubus_object kubus_secrets kubus_token Boost::json)
