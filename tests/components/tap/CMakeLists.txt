test_tool(tap-probe probe.cc)
target_link_libraries(tap-probe PRIVATE kubus_call_tap Boost::json)
set_property(GLOBAL APPEND PROPERTY KUBUS_TESTS tap-probe)
