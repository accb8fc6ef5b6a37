component(settings_rules
  TESTS rules_test.cc
  TEST_DEPS kubus_store_testing)
