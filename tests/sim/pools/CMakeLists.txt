optimize_least() # it waits for the kernel
component(pool_judge PROGRAM kubus-pool-judge DEPS kubus_sim kubus_cli)
use_tcmalloc(kubus-pool-judge)
# `tests/run long pools` has 300 seeds.
add_test(NAME sim_pools COMMAND kubus-pool-judge --seeds 8)
# These seeds have found a fault each: a disk image from before the standby (50), an undo in a full
# pool (69), a round that has arrived in part (95), rounds that fill a pool after a failover (146),
# and a switch after a power cut (207).
add_test(NAME sim_pools_known COMMAND sh -ec "for seed in 50 69 95 146 207; do \"$0\" --seed $seed; done" $<TARGET_FILE:kubus-pool-judge>)
set_tests_properties(sim_pools sim_pools_known PROPERTIES LABELS sim TIMEOUT 900 COST 100 SKIP_RETURN_CODE 77)
extend_timeouts_for_sanitizers()
