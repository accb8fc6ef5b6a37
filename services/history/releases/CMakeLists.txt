optimize_least()
component(releases DEPS kubus_diagnosis kubus_inquiry kubus_outline kubus_references kubus_rollouts kubus_undo Boost::json fmt::fmt)
