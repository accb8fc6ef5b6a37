component(store_engine DEPS kubus_base kubus_options kubus_os kubus_store_journal ${KUBUS_LMDB_LIBRARY})
