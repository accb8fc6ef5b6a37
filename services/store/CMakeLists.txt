add_subdirectory(engine)
add_subdirectory(journal)
add_subdirectory(state)
add_subdirectory(state/labels)
add_subdirectory(kinds)
add_subdirectory(power)
component(store EXCEPT audit/audit_log_test.cc auth/rules_test.cc
  DEPS kubus_store_state kubus_store_labels kubus_store_kinds kubus_patch kubus_selectors kubus_validation kubus_codec kubus_object kubus_pods kubus_structural kubus_versions kubus_writer
    kubus_schema_bus kubus_schema_api kubus_token kubus_pki kubus_bus kubus_bus_kit kubus_bus_grants kubus_bus_metrics kubus_bytestream_keys kubus_outline)
component(store_testing
  SRCS testing/store_fixture.cc
  TESTS audit/audit_log_test.cc auth/rules_test.cc testing/admission_test.cc testing/audit_test.cc testing/brake_test.cc testing/bulk_reads_test.cc testing/computed_test.cc testing/connect_test.cc testing/deletes_test.cc testing/images_test.cc testing/lists_test.cc testing/manifests_test.cc testing/purge_test.cc testing/quotas_test.cc testing/reads_test.cc testing/requests_test.cc testing/restricted_test.cc testing/reviews_test.cc testing/roles_test.cc testing/tokens_test.cc testing/trace_test.cc testing/users_test.cc testing/writes_test.cc testing/kept_test.cc
  DEPS kubus_store kubus_bus_sim kubus_bus_kit
  TEST_DEPS kubus_inquiry)
component(store_subscriptions TESTS testing/subscriptions_test.cc DEPS kubus_store_testing)
component(store_webhooks TESTS testing/webhooks_test.cc DEPS kubus_store_testing)
component(store_policies TESTS testing/policies_test.cc DEPS kubus_store_testing)
target_compile_definitions(kubus_store_testing_test PRIVATE KUBUS_ORACLE_DATA="${CMAKE_SOURCE_DIR}/tests/oracle/data")
add_subdirectory(replication)
add_subdirectory(member)
add_subdirectory(restore)
add_subdirectory(check)
add_subdirectory(program)
add_subdirectory(replay)
component(store_custom TESTS testing/custom_objects_test.cc testing/definitions_test.cc
  DEPS kubus_store_testing kubus_store_check kubus_store_restore kubus_store_replay_testing)
