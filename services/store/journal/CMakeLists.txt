component(store_journal DEPS kubus_base kubus_history kubus_history_file kubus_os OpenSSL::Crypto fmt::fmt)
