component(guards_on_a_store
  TESTS aftermath_test.cc calls_test.cc controller_test.cc releases_test.cc rights_test.cc runs_test.cc standing_test.cc verdicts_test.cc
  TEST_DEPS kubus_controllers kubus_store_testing)
# It computes for over a minute, so it must not share a core.
set_tests_properties(guards_on_a_store PROPERTIES PROCESSORS 2 COST 100)
