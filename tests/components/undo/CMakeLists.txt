component(undo_store
  TESTS undo_test.cc
  TEST_DEPS kubus_undo kubus_store_testing)
target_compile_definitions(kubus_undo_store_test PRIVATE KUBUS_TESTS="${CMAKE_SOURCE_DIR}/tests")
