component(oracle
  TESTS oracle_test.cc
  TEST_DEPS kubus_store_kinds kubus_versions)
target_compile_definitions(kubus_oracle_test PRIVATE KUBUS_ORACLE="${CMAKE_CURRENT_SOURCE_DIR}")
