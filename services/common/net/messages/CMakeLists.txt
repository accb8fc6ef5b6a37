optimize_less()
component(http_messages DEPS fmt::fmt kubus_base Boost::boost)
