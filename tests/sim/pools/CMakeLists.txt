optimize_least() # it waits for the kernel
component(pool_judge PROGRAM kubus-pool-judge DEPS kubus_sim kubus_cli)
use_tcmalloc(kubus-pool-judge)
# `tests/run long pools` has 300 seeds.
add_test(NAME sim_pools COMMAND kubus-pool-judge --seeds 8)
# It switches after a power cut, with a synced write that no round has.
add_test(NAME sim_pools_power_cut COMMAND kubus-pool-judge --seed 207)
set_tests_properties(sim_pools sim_pools_power_cut PROPERTIES LABELS sim TIMEOUT 900 COST 100 SKIP_RETURN_CODE 77)
extend_timeouts_for_sanitizers()
