component(outline_answers
  TESTS answers_test.cc
  TEST_DEPS kubus_gateway_history kubus_store_testing)
