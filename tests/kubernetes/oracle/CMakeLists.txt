component(oracle
  TESTS oracle_test.cc
  TEST_DEPS kubus_store_kinds kubus_versions)
