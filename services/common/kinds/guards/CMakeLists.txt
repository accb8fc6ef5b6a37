optimize_less()
component(guards DEPS kubus_codec kubus_object kubus_requests kubus_schema_api kubus_token Boost::json)
