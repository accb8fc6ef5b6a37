component(policy_packets
  TESTS packets_test.cc
  TEST_DEPS kubus_controllers kubus_proxy kubus_store_testing)
