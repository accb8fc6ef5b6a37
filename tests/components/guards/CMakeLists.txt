component(guards_on_a_store
  TESTS controller_test.cc rights_test.cc verdicts_test.cc
  TEST_DEPS kubus_controllers kubus_store_testing)
