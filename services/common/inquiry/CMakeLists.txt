optimize_less()
component(inquiry DEPS kubus_bus_kit kubus_codec kubus_replay Boost::json)
