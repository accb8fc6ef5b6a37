component(base DEPS fmt::fmt)
target_compile_definitions(kubus_base_test PRIVATE KUBUS_PAGE_PHRASES="${CMAKE_SOURCE_DIR}/services/dashboard/page/src/core/phrases.ts")
