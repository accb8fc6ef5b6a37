optimize_less()
component(settings DEPS fmt::fmt kubus_codec kubus_object kubus_url kubus_validation Boost::json $<LINK_ONLY:kubus_oidc>)
