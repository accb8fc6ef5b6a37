optimize_less()
component(inquiry DEPS fmt::fmt kubus_bus_kit kubus_codec kubus_pods kubus_replay kubus_settings kubus_storage Boost::json)
