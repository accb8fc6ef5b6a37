optimize_less()
component(request_files DEPS kubus_calls kubus_codec kubus_kept kubus_os kubus_requests Boost::json fmt::fmt)
