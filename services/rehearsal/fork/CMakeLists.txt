component(rehearsal_fork
  DEPS kubus_bus_kit kubus_bus_sim kubus_cloud kubus_controllers kubus_diagnosis kubus_inquiry kubus_kubelet kubus_pki kubus_scheduler kubus_store Boost::json
  TEST_DEPS kubus_store_testing)
