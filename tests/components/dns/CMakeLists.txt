component(dns_slices
  TESTS slices_test.cc
  TEST_DEPS kubus_dns kubus_store_testing)
component(random_services
  TESTS random_services_test.cc ../../../agents/proxy/testing/network.cc
  TEST_DEPS kubus_controllers kubus_dns kubus_proxy kubus_store_testing)
