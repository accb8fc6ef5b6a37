optimize_less()
component(images
  DEPS kubus_base kubus_bus_host kubus_bus_kit kubus_credentials kubus_http kubus_image kubus_object kubus_os kubus_registry kubus_schema_api Boost::json PkgConfig::ZSTD ZLIB::ZLIB
  TEST_DEPS kubus_bus_kit_testing kubus_codec kubus_pki)
