component(fault_history SRCS history.cc TESTS history_test.cc DEPS kubus_base kubus_linearizable)
test_tool(history-load history_load.cc)
target_link_libraries(history-load PRIVATE kubus_fault_history kubus_bus_host kubus_bus_kit kubus_codec)
