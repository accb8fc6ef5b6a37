optimize_less()
component(jsonpath DEPS kubus_base Boost::json)
