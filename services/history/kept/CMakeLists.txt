optimize_least()
component(kept_reads DEPS kubus_bytestream kubus_calls kubus_diagnosis kubus_inquiry kubus_kept kubus_requests Boost::json fmt::fmt)
