optimize_less()
component(subscription_filter DEPS fmt::fmt kubus_bus_kit kubus_codec kubus_selectors kubus_validation Boost::json)
