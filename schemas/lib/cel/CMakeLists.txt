find_library(KUBUS_RE2_LIBRARY re2 REQUIRED)
find_library(KUBUS_CCTZ_LIBRARY cctz REQUIRED)
component(cel DEPS kubus_base Boost::json fmt::fmt ${KUBUS_RE2_LIBRARY} ${KUBUS_CCTZ_LIBRARY})
