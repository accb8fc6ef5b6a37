optimize_least()
# Separate, so that no other process pays for it.
component(rehearsal_program PROGRAM kubus-rehearsal SEPARATE
  DEPS kubus_rehearsal_report kubus_plan kubus_bus_host kubus_os kubus_schema_rehearsal
  TEST_DEPS kubus_store_testing)
use_tcmalloc(kubus-rehearsal)
