optimize_least()
component(eventstream PROGRAM kubus-stream
  DEPS kubus_bus kubus_bus_event_stream kubus_bus_kit kubus_bus_host kubus_bus_nats kubus_schema_bus
  TEST_DEPS kubus_bus_kit_testing kubus_bus_sim)
