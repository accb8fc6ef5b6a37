optimize_less()
component(cli_cluster
  SRCS cluster/bus_config.cc cluster/certificates.cc cluster/claims.cc cluster/cloud_settings.cc cluster/components.cc cluster/config.cc cluster/control_plane.cc cluster/files.cc cluster/founding.cc cluster/history_limits.cc cluster/known_nodes.cc cluster/known_users.cc cluster/kubeconfig.cc cluster/layout.cc cluster/leftovers.cc cluster/memory_limit.cc cluster/needs.cc cluster/node_users.cc cluster/passwords.cc cluster/places.cc cluster/preflight.cc cluster/prepare.cc cluster/queue_server.cc cluster/ranges.cc supervisor/background.cc supervisor/contained.cc supervisor/log_file.cc supervisor/outputs.cc supervisor/supervisor.cc supervisor/title.cc
  TESTS cluster/certificates_test.cc cluster/config_test.cc cluster/history_limits_test.cc cluster/known_users_test.cc cluster/memory_limit_test.cc cluster/places_test.cc supervisor/log_file_test.cc supervisor/supervisor_test.cc
  DEPS Boost::json OpenSSL::Crypto crypt kubus_bus_grants kubus_bus_nats kubus_codec kubus_containerd kubus_image kubus_interface kubus_options kubus_pki kubus_retention kubus_secrets)
# Each file in verbs/ defines a verb; all_verbs.cc includes their list.
file(GLOB verbs CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/verbs ${CMAKE_CURRENT_SOURCE_DIR}/verbs/*.cc)
list(TRANSFORM verbs REPLACE "(.*)\\.cc" "KUBUS_VERB(verb_\\1)\n")
list(JOIN verbs "" verbs)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/cli/verbs.inc CONTENT "${verbs}")
# These form the last batch: in the order of names, they would move all later files to other batches.
set(last compose/build_field.cc compose/building.cc compose/extends.cc compose/networks.cc compose/shape.cc importing.cc)
component(cli PROGRAM kubus SEPARATE EXCEPT cluster supervisor ${last}
  DEPS kubus_schema_machines kubus_schema_members kubus_token kubus_http kubus_history_fetch kubus_history_file kubus_cloudevents kubus_cli_cluster kubus_image kubus_bus_host kubus_bus_kit kubus_usage kubus_replay kubus_bytestream kubus_table kubus_codec kubus_versions kubus_validation kubus_options kubus_quantity PkgConfig::YAML_CPP Boost::json)
target_sources(kubus_cli PRIVATE ${last})
target_compile_definitions(kubus_cli_test PRIVATE "KUBUS_SOURCE=\"${CMAKE_SOURCE_DIR}\"")
