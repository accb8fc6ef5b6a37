find_library(KUBUS_PROMETHEUS_LIBRARY prometheus-cpp-core REQUIRED)
component(bus_metrics DEPS kubus_bus kubus_schema_metrics ${KUBUS_PROMETHEUS_LIBRARY})
