component(history_file DEPS kubus_base kubus_history OpenSSL::Crypto PkgConfig::ZSTD)
