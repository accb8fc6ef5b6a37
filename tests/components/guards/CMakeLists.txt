component(guards_on_a_store
  TESTS rights_test.cc
  TEST_DEPS kubus_store_testing)
