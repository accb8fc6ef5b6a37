test_tool(bus-listener bus_listener.cc)
target_link_libraries(bus-listener PRIVATE kubus_bus_host kubus_schema_bus ${KUBUS_FLATBUFFERS_LIBRARY})
