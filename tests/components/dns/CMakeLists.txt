component(dns_slices
  TESTS slices_test.cc
  TEST_DEPS kubus_dns kubus_store_testing)
