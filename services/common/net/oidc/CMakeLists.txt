optimize_less()
component(oidc DEPS Boost::json OpenSSL::Crypto fmt::fmt kubus_bus kubus_cel kubus_codec kubus_url kubus_validation)
