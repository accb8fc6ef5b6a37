find_library(KUBUS_PROMETHEUS_LIBRARY prometheus-cpp-core REQUIRED)
component(bus_metrics DEPS kubus_bus ${KUBUS_PROMETHEUS_LIBRARY})
