component(pod_network
  TESTS ranges_test.cc routes_test.cc wireguard_test.cc
  TEST_DEPS kubus_network kubus_store_testing)
