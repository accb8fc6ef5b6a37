component(store_kinds
  DEPS kubus_machine_ports kubus_admission kubus_schema kubus_schema_api kubus_schema_bus kubus_pki kubus_cel kubus_codec kubus_object kubus_quantity kubus_validation kubus_selectors kubus_bus kubus_bus_grants kubus_credentials kubus_cron kubus_nginx kubus_requests kubus_pods kubus_policy kubus_pushed kubus_references kubus_retention kubus_settings kubus_storage kubus_subscription_filter kubus_targets kubus_test_requests kubus_token $<LINK_ONLY:kubus_node> $<LINK_ONLY:kubus_options>
  TEST_DEPS kubus_patch)
# registered_kinds.inc lists the KUBUS_KIND lines of this folder: a kind is registered by its own file.
file(GLOB kind_files CONFIGURE_DEPENDS *.cc)
set(registered ${CMAKE_BINARY_DIR}/gen/services/store/kinds/registered_kinds.inc)
add_custom_command(OUTPUT ${registered}
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/list_kinds ${registered} ${kind_files}
  DEPENDS list_kinds ${kind_files} VERBATIM)
target_sources(kubus_store_kinds PRIVATE ${registered})
