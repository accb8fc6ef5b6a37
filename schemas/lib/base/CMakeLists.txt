component(base DEPS fmt::fmt)
add_library(kubus_source_path STATIC testing/source_path.cc)
target_include_directories(kubus_source_path PUBLIC ${CMAKE_SOURCE_DIR})
target_compile_definitions(kubus_source_path PRIVATE KUBUS_SOURCE="${CMAKE_SOURCE_DIR}")
