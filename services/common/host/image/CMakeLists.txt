optimize_less()
component(image SEPARATE DEPS kubus_os kubus_base OpenSSL::Crypto Boost::json kubus_options)
