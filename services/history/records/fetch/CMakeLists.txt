component(history_fetch SRCS fetch.cc DEPS kubus_history_file kubus_bus_kit)
