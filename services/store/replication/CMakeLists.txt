component(store_replication
  DEPS kubus_base kubus_bus kubus_history_file kubus_schema_members kubus_os kubus_libraft fmt::fmt
  TEST_DEPS kubus_store_replication_testing kubus_bus_sim)
component(store_replication_testing SRCS testing/memory_disk.cc DEPS kubus_store_replication)
