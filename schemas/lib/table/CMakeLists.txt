component(table DEPS kubus_object kubus_codec kubus_jsonpath kubus_selectors)
target_compile_definitions(kubus_table_test PRIVATE "KUBUS_GOLDEN=\"${CMAKE_SOURCE_DIR}/tests/kubernetes/golden/data\"")
