optimize_less()
component(rollouts DEPS kubus_base Boost::json)
