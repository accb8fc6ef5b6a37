optimize_less()
component(gateway_sessions DEPS kubus_gateway kubus_login kubus_secrets Boost::json fmt::fmt)
