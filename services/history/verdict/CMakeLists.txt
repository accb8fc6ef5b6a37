optimize_least()
component(verdict DEPS kubus_calls kubus_diagnosis kubus_explanation kubus_inquiry kubus_kept_reads kubus_references kubus_releases kubus_requests kubus_selectors kubus_test_requests kubus_undo Boost::json fmt::fmt)
