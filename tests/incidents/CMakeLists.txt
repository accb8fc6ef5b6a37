component(incidents
  DEPS kubus_bus_sim kubus_controllers kubus_explanation kubus_kubelet kubus_options kubus_pki kubus_rehearsal_report kubus_scheduler kubus_store_replay_testing ${KUBUS_RE2_LIBRARY})
compile_as_test(kubus_incidents kubus-incidents)
use_tcmalloc(kubus-incidents)
# One round and one variation of each row; `tests/run long simulator` has more.
add_test(NAME incidents COMMAND kubus-incidents --round 1 WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME incident_variations COMMAND kubus-incidents --variations 1 WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(incidents incident_variations PROPERTIES LABELS sim TIMEOUT 900)
set_property(TEST incident_variations APPEND PROPERTY LABELS slow)
extend_timeouts_for_sanitizers()
