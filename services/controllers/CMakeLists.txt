component(controllers_testing SRCS testing/workloads.cc DEPS kubus_controllers kubus_bus_kit_testing GTest::gtest)
component(controllers
  DEPS kubus_bus kubus_bus_host kubus_bus_kit kubus_codec kubus_object kubus_selectors kubus_schema_api kubus_cron kubus_diagnosis kubus_node_settings kubus_pki kubus_pods kubus_policy kubus_storage kubus_undo kubus_usage Boost::json
  TEST_DEPS kubus_controllers_testing)
