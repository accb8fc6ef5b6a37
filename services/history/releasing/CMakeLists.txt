optimize_least()
component(releasing DEPS kubus_diagnosis kubus_inquiry kubus_node kubus_pods kubus_rollouts kubus_schema_release_plan kubus_storage kubus_token kubus_undo Boost::json fmt::fmt)
