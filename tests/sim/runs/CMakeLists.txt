component(run_judge PROGRAM kubus-run-judge DEPS kubus_controllers kubus_releasing kubus_store_testing kubus_options)
# `tests/run long simulator` has 2,000 seeds.
add_test(NAME sim_runs COMMAND kubus-run-judge --seeds 60)
set_tests_properties(sim_runs PROPERTIES LABELS sim TIMEOUT 900)
extend_timeouts_for_sanitizers()
