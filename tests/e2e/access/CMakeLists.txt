test_tool(access-probe access_probe.cc)
target_link_libraries(access-probe PRIVATE kubus_bus_host kubus_bus_kit kubus_codec)
