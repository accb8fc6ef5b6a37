optimize_less()
component(login DEPS kubus_base kubus_codec kubus_http_messages kubus_secrets kubus_url OpenSSL::Crypto Boost::json fmt::fmt)
