add_subdirectory(remote)
component(gateway EXCEPT main.cc
  DEPS kubus_os kubus_node kubus_http kubus_bus_kit kubus_usage kubus_bytestream kubus_oidc kubus_reach kubus_bus_host kubus_codec kubus_credentials kubus_patch kubus_selectors kubus_settings kubus_object kubus_token kubus_versions kubus_writer
       kubus_gateway_remote kubus_structural kubus_validation kubus_dashboard Boost::json
  TEST_DEPS kubus_bus_kit_testing kubus_bus_sim)
add_subdirectory(guests)
add_subdirectory(history)
add_subdirectory(registry)
add_subdirectory(sessions)
component(gateway_program MAIN main.cc PROGRAM kubus-gateway DEPS kubus_gateway_guests kubus_gateway_history kubus_gateway_registry kubus_gateway_sessions)
