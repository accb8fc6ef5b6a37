component(secrets DEPS kubus_base kubus_bus OpenSSL::Crypto fmt::fmt)
# SHA256_* are deprecated, and faster for short texts than what replaces them.
target_compile_definitions(kubus_busy_kinds PRIVATE OPENSSL_SUPPRESS_DEPRECATED)
