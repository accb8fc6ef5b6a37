optimize_least()
component(store_replay PROGRAM kubus-replay
  DEPS kubus_store kubus_store_restore kubus_history_file kubus_bus_host kubus_bytestream kubus_recording kubus_replay
  TEST_DEPS kubus_store_testing kubus_store_replay_testing)
component(store_replay_testing
  SRCS testing/archived.cc
  DEPS kubus_store_replay kubus_history_fetch kubus_bus_kit)
