component(bus SRCS actors.cc subjects.cc ports/random.cc TESTS full_second_test.cc subjects_test.cc DEPS kubus_base)
component(bus_event_stream SRCS event_stream_subjects.cc DEPS kubus_bus)
component(bus_grants SRCS grants.cc TESTS grants_test.cc DEPS kubus_bus kubus_schema fmt::fmt)
component(bus_nats SRCS nats/authorities.cc nats/jetstream.cc nats/keys.cc nats/nats_bus.cc nats/queue_config.cc nats/server_config.cc nats/tickets.cc nats/tls_io.cc DEPS kubus_bus kubus_bus_event_stream kubus_codec Boost::json OpenSSL::SSL ${KUBUS_NATS_LIBRARY})
if(KUBUS_NATS_CLOSE_EVENT)
  target_compile_definitions(kubus_bus_adapters PRIVATE KUBUS_NATS_CLOSE_EVENT)
endif()
component(bus_nats_testing SRCS nats/test_server.cc TESTS nats/tickets_test.cc DEPS kubus_bus_nats)
component(bus_host SRCS host/credentials.cc host/host.cc host/loop_clock.cc host/loop_socket.cc host/program.cc host/thread_workers.cc host/work_loop.cc
  TESTS host/bus_test.cc host/loop_clock_test.cc host/nats_bus_test.cc host/thread_workers_test.cc TEST_DEPS kubus_bus_nats_testing
  DEPS kubus_bus kubus_bus_metrics kubus_bus_nats kubus_options kubus_schema Boost::boost Boost::json spdlog::spdlog Threads::Threads)
# For use_tcmalloc(). Nothing calls these objects, so an archive would lose them.
add_library(kubus_allocator OBJECT host/huge_pages.cc host/free_memory.cc)
compile_in_batches(kubus_allocator)
add_subdirectory(kit)
add_subdirectory(metrics)
component(bus_sim SRCS sim/world.cc TESTS sim/world_test.cc DEPS kubus_bus kubus_schema)
# One suite for the port, on each of its adapters.
component(bus_sim_conformance
  TESTS testing/sim_conformance_test.cc testing/conformance.cc
  DEPS kubus_bus_sim)
component(bus_nats_conformance
  TESTS testing/nats_conformance_test.cc testing/conformance.cc
  TEST_DEPS kubus_bus_nats_testing
  DEPS kubus_bus_host)
