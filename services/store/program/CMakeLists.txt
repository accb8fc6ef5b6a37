optimize_less()
component(store_program PROGRAM kubus-store SEPARATE
  DEPS kubus_os kubus_store kubus_store_member kubus_store_check kubus_store_restore kubus_bus_host)
use_tcmalloc(kubus-store)
