component(gateway_on_a_store
  TESTS accounts_test.cc collections_test.cc custom_test.cc events_test.cc fanout_test.cc metrics_test.cc operations_test.cc permissions_test.cc
        rules_test.cc watch_test.cc
  TEST_DEPS kubus_gateway kubus_sim_exchange kubus_store_testing)
