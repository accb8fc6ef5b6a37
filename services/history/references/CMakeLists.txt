optimize_less()
component(references DEPS kubus_base kubus_object kubus_schema Boost::json)
