component(store_labels
  DEPS kubus_store_state kubus_object kubus_selectors
  TEST_DEPS kubus_store_testing)
