pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)
component(dns_zone SRCS zone/answer.cc zone/encode.cc zone/further_names.cc zone/message.cc zone/name.cc zone/records.cc zone/zone.cc
  TESTS zone/answer_test.cc zone/further_names_test.cc zone/message_test.cc zone/records_test.cc zone/zone_test.cc
  DEPS kubus_base kubus_object kubus_schema_api PkgConfig::LDNS TEST_DEPS kubus_codec)
component(dns EXCEPT zone
  DEPS kubus_os kubus_dns_zone kubus_interface kubus_node kubus_settings kubus_bus_host kubus_bus_kit Boost::boost
  TEST_DEPS kubus_bus_kit_testing)
