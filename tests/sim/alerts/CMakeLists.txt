component(alert_judge PROGRAM kubus-alert-judge DEPS kubus_plan_judge)
use_tcmalloc(kubus-alert-judge)
# `tests/run long simulator` has 2,000 seeds.
add_test(NAME sim_alerts COMMAND kubus-alert-judge --seeds 60)
set_tests_properties(sim_alerts PROPERTIES LABELS sim TIMEOUT 900 COST 100)
extend_timeouts_for_sanitizers()
