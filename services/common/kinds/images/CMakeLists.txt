optimize_less()
component(pushed DEPS fmt::fmt kubus_base kubus_object kubus_schema_api Boost::json)
