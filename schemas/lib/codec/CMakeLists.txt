component(codec DEPS kubus_schema kubus_fieldset kubus_quantity Boost::json PkgConfig::YAML_CPP)
target_compile_definitions(kubus_codec_test PRIVATE "KUBUS_GOLDEN=\"${CMAKE_SOURCE_DIR}/tests/kubernetes/golden/data\"")
