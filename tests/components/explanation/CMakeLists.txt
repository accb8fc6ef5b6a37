component(explanation_answers
  TESTS answers_test.cc calls_test.cc hidden_test.cc requests_test.cc settings_test.cc standbys_test.cc
  TEST_DEPS kubus_explanation kubus_store_testing)
component(graph_answers
  TESTS authors_test.cc call_map_test.cc graph_test.cc routes_test.cc
  TEST_DEPS kubus_gateway_history kubus_graph kubus_store_testing)
