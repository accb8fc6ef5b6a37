optimize_less()
component(targets DEPS fmt::fmt kubus_base kubus_validation Boost::json)
