component(undo_store
  TESTS undo_test.cc
  TEST_DEPS kubus_undo kubus_store_testing)
set_source_files_properties(undo_test.cc PROPERTIES COMPILE_DEFINITIONS KUBUS_TESTS="${CMAKE_SOURCE_DIR}/tests")
