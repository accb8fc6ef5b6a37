component(plan_judge PROGRAM kubus-plan-judge DEPS kubus_sim kubus_rehearsal_report)
use_tcmalloc(kubus-plan-judge)
use_tcmalloc(kubus_plan_judge_test)
# `tests/run long simulator` has 2,000 seeds.
add_test(NAME sim_plan COMMAND kubus-plan-judge --seeds 20)
# Its outcome depends on the order in which the Pods of a DaemonSet end.
add_test(NAME sim_plan_race COMMAND kubus-plan-judge --seed 521)
set_tests_properties(sim_plan sim_plan_race PROPERTIES LABELS sim TIMEOUT 900)
extend_timeouts_for_sanitizers()
