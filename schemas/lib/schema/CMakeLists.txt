component(schema DEPS kubus_base kubus_reflection Boost::json ${KUBUS_FLATBUFFERS_LIBRARY})
target_compile_definitions(kubus_schema_test PRIVATE KUBUS_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
target_compile_definitions(kubus_schema_test PRIVATE KUBUS_SCHEMAS="${CMAKE_SOURCE_DIR}/schemas")
