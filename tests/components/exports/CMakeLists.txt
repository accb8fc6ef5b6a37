component(exports
  TESTS excerpt_test.cc
  TEST_DEPS kubus_recording kubus_store_replay kubus_store_testing)
