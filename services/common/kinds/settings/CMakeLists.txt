optimize_less()
component(settings DEPS fmt::fmt kubus_codec kubus_object Boost::json)
