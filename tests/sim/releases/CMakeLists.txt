component(release_judge PROGRAM kubus-release-judge DEPS kubus_plan_judge)
use_tcmalloc(kubus-release-judge)
# `tests/run long simulator` has 2,000 seeds.
add_test(NAME sim_releases COMMAND kubus-release-judge --seeds 200)
set_tests_properties(sim_releases PROPERTIES LABELS sim TIMEOUT 900 COST 100)
extend_timeouts_for_sanitizers()
