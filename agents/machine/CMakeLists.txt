optimize_less() # it reads from clients without a login
component(machine_listeners SRCS daemons/keep_pulls.cc DEPS kubus_machine)
optimize_least()
component(machine EXCEPT backups/volumes_test.cc daemons/keep_pulls.cc
  DEPS kubus_machine_listeners Boost::json OpenSSL::Crypto crypt fmt::fmt PkgConfig::NGHTTP2 kubus_backups kubus_balancing kubus_bytestream kubus_inquiry kubus_kept_reads kubus_pods kubus_pushed kubus_storage kubus_bus_grants kubus_bus_host kubus_bus_kit kubus_bus_nats kubus_codec kubus_credentials kubus_history_fetch kubus_history_file kubus_http kubus_image kubus_interface kubus_node kubus_node_settings kubus_oidc kubus_options kubus_os kubus_pki kubus_retention kubus_schema_machines kubus_schema_members kubus_secrets kubus_settings kubus_system kubus_token
  TEST_DEPS kubus_bus_kit_testing kubus_bus_sim)
component(machine_backups TESTS backups/volumes_test.cc DEPS kubus_machine)
add_subdirectory(commands)
