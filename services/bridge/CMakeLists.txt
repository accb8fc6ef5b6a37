optimize_less()
component(bridge_route SRCS bridge.cc config.cc positions.cc route.cc sinks/file.cc sinks/nats_subjects.cc sinks/webhook.cc
  TESTS bridge_test.cc config_test.cc sinks/file_test.cc
  DEPS kubus_os kubus_bus kubus_bus_kit kubus_cloudevents kubus_codec kubus_http_messages kubus_quantity kubus_targets Boost::json
  TEST_DEPS kubus_bus_kit_testing)
component(bridge_targets
  SRCS http/beast_client.cc http/guarded_client.cc http/network.cc sinks/cause.cc sinks/explainer.cc sinks/formats.cc sinks/links.cc sinks/message.cc sinks/message_source.cc sinks/targets.cc
       http/mail_client.cc sinks/chat.cc sinks/endpoint.cc sinks/heartbeat.cc sinks/incidents.cc
       sinks/incident.cc sinks/incident_memory.cc sinks/incident_text.cc
       http/smtp_transcript.cc sinks/mail_backlog.cc sinks/receipt.cc sinks/standby_text.cc
  TESTS sinks/chat_test.cc sinks/incidents_test.cc sinks/targets_test.cc
        http/smtp_transcript_test.cc sinks/receipt_test.cc sinks/refusals_test.cc sinks/standby_text_test.cc
  DEPS kubus_bridge_route kubus_diagnosis kubus_http kubus_inquiry kubus_interface kubus_node kubus_policy kubus_proxies kubus_schema_machines kubus_subscription_filter OpenSSL::SSL Boost::boost Threads::Threads
  TEST_DEPS kubus_bus_kit_testing)
component(bridge MAIN main.cc
  TESTS http/beast_client_test.cc
  DEPS kubus_bridge_targets kubus_bus_host)
component(subscription_runner
  SRCS sinks/rights_check.cc subscriptions/failing_sites.cc subscriptions/pulse.cc subscriptions/rights_watch.cc subscriptions/runner.cc subscriptions/shared_bus.cc subscriptions/shared_memory.cc subscriptions/subscriptions.cc
  TESTS subscriptions/subscriptions_test.cc
  DEPS kubus_bridge_route kubus_inquiry kubus_requests kubus_subscription_filter
  TEST_DEPS kubus_bus_kit_testing)
component(majority_alarm SRCS majority/alarm.cc majority/last_known.cc majority/watch.cc
  TESTS majority/alarm_test.cc
  DEPS kubus_subscription_runner kubus_bridge_targets kubus_schema_members
  TEST_DEPS kubus_bus_kit_testing)
component(subscriptions MAIN subscriptions/main.cc DEPS kubus_majority_alarm kubus_subscription_runner kubus_bridge_targets kubus_bus_host)
