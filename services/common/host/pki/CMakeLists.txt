optimize_less()
component(pki DEPS kubus_base OpenSSL::Crypto)
