optimize_less()
component(targets DEPS fmt::fmt kubus_base kubus_url kubus_validation Boost::json)
