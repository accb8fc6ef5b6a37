component(undo_store
  TESTS undo_test.cc
  TEST_DEPS kubus_undo kubus_store_testing)
