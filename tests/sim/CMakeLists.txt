optimize_less()
add_subdirectory(alerts)
add_subdirectory(checkers)
add_subdirectory(plan)
add_subdirectory(pools)
add_subdirectory(releases)
add_subdirectory(runs)
component(sim_exchange SRCS cluster/exchange.cc cluster/webhook_server.cc DEPS kubus_gateway)
component(sim_variety SRCS workload/variety.cc DEPS kubus_bus Boost::json)
component(sim
  SRCS story.cc run.cc sieve.cc cluster/bridge_targets.cc cluster/cluster.cc cluster/members.cc cluster/process.cc scenario/scenario.cc
       checkers/acknowledged.cc checkers/api_watcher.cc checkers/batch_rules.cc checkers/bridge_rules.cc checkers/chronicle.cc checkers/followers.cc checkers/past.cc checkers/pod_rules.cc
       checkers/reads.cc checkers/replacement_rules.cc checkers/replays.cc checkers/register_history.cc checkers/rest.cc checkers/restored.cc checkers/runtime_rules.cc checkers/service_rules.cc checkers/settled.cc
       faults/injector.cc faults/member_faults.cc workload/batch.cc workload/past_reader.cc workload/people.cc workload/saver.cc workload/secrets.cc workload/sources.cc workload/user.cc workload/workloads.cc
       checkers/keeper_rules.cc cluster/keepers.cc workload/machines.cc
       workload/filler.cc workload/guarded.cc workload/rules.cc workload/subscriber.cc workload/timestamps.cc workload/undoer.cc
       checkers/volume_rules.cc cluster/volumes.cc workload/moves.cc
       checkers/standby_rules.cc cluster/pool.cc workload/switcher.cc
       cluster/kernel.cc faults/outages.cc workload/episode.cc workload/saboteur.cc
  TESTS cluster/keepers_test.cc cluster/members_test.cc scenario/scenario_test.cc
  TEST_DEPS kubus_store_testing
  MAIN main.cc PROGRAM kubus-sim
  DEPS kubus_sim_exchange kubus_sim_variety kubus_linearizable kubus_retention kubus_history_fetch kubus_bridge_route kubus_cloudevents kubus_bus_sim kubus_bus_kit kubus_controllers kubus_gateway kubus_kubelet kubus_kubelet_fake kubus_machine kubus_scheduler kubus_store kubus_store_member kubus_store_replication_testing kubus_store_check kubus_store_replay_testing
       kubus_bridge_targets kubus_subscription_runner kubus_undo kubus_schema_api kubus_quantity kubus_options kubus_source_path Boost::json)
use_tcmalloc(kubus-sim)

# Briefly, on every change; `tests/sim/run --seeds 10000` is the long run.
file(GLOB scenarios CONFIGURE_DEPENDS scenarios/*.sim)
foreach(scenario ${scenarios})
  get_filename_component(name ${scenario} NAME_WE)
  set(seeds 2)
  if(name STREQUAL mixed OR name STREQUAL replication OR name STREQUAL standbys OR name STREQUAL failovers)
    set(seeds 10)
  endif()
  add_test(NAME sim_${name} COMMAND kubus-sim --scenario ${name} --seeds ${seeds})
  set_tests_properties(sim_${name} PROPERTIES LABELS sim TIMEOUT 900)
endforeach()
foreach(process controllers-0 scheduler-0 kubelet-n1)
  add_test(NAME sim_sieve_${process} COMMAND kubus-sim --scenario life --sieve ${process} --step 5)
  set_tests_properties(sim_sieve_${process} PROPERTIES LABELS sim TIMEOUT 900 COST 100)
endforeach()
add_test(NAME sim_same_seed COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same_seed $<TARGET_FILE:kubus-sim>)
set_tests_properties(sim_same_seed PROPERTIES LABELS sim TIMEOUT 900)
add_test(NAME sim_mutants_fit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutate --fit)
set_tests_properties(sim_mutants_fit PROPERTIES LABELS sim)
extend_timeouts_for_sanitizers()
