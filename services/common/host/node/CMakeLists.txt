optimize_less()
# kubus-cni starts often, so it links nothing of the bus.
component(pod_addresses SRCS pod_network/pod_addresses.cc DEPS kubus_base Boost::json)
component(node EXCEPT pod_network/pod_addresses.cc
  DEPS kubus_os kubus_base kubus_bus_kit kubus_object kubus_pod_addresses kubus_schema_api TEST_DEPS kubus_codec)
