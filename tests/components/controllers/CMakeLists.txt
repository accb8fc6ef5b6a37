component(controllers_on_a_store
  TESTS autoscaler_test.cc certificates_test.cc disruption_test.cc endpointslices_test.cc garbage_test.cc jobs_test.cc load_test.cc namespaces_test.cc
        networkpolicies_test.cc statefulsets_test.cc tokens_test.cc varied_test.cc volumemoves_test.cc volumereverts_test.cc
  TEST_DEPS kubus_controllers kubus_sim_variety kubus_store_testing)
component(volume_snapshots
  TESTS volume_snapshots_test.cc
  TEST_DEPS kubus_controllers kubus_store_testing)
component(custom_objects
  TESTS custom_objects_test.cc
  TEST_DEPS kubus_controllers kubus_explanation kubus_store_testing)
component(standby_switches
  TESTS standby_switches_test.cc
  TEST_DEPS kubus_controllers kubus_scheduler kubus_store_testing)
