component(store_power
  SRCS disk.cc hooks.cc
  DEPS kubus_base)
component(journal_power
  TESTS journal_power_test.cc
  TEST_DEPS kubus_store_power
  DEPS kubus_store_journal)
component(lmdb_power
  TESTS lmdb_power_test.cc
  TEST_DEPS kubus_store_power
  DEPS kubus_store_engine)
component(state_power
  TESTS state_power_test.cc
  TEST_DEPS kubus_store_power
  DEPS kubus_store_state)
component(log_power
  TESTS log_power_test.cc
  TEST_DEPS kubus_store_power
  DEPS kubus_store_replication)
