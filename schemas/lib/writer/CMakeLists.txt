component(writer DEPS kubus_object kubus_codec kubus_table kubus_versions PkgConfig::ZSTD)
target_compile_definitions(kubus_writer_test PRIVATE "KUBUS_SCHEMAS=\"${CMAKE_SOURCE_DIR}/schemas\"")
