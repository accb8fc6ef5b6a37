optimize_less()
component(tls_entries DEPS kubus_codec kubus_object Boost::json)
