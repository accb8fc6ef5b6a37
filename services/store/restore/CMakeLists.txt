optimize_less()
component(store_restore
  DEPS kubus_store_state kubus_store_kinds kubus_history_file kubus_os kubus_secrets kubus_codec kubus_bus_host kubus_bus_kit
  TEST_DEPS kubus_store_check kubus_store_restore_testing kubus_store_replay_testing)
component(store_restore_testing
  SRCS testing/busy_world.cc
  DEPS kubus_store_testing GTest::gtest)
