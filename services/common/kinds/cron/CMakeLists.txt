optimize_less()
find_library(KUBUS_CCTZ_LIBRARY cctz REQUIRED)
component(cron DEPS kubus_base ${KUBUS_CCTZ_LIBRARY})
