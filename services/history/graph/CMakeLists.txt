optimize_least()
component(graph
  DEPS kubus_diagnosis kubus_explanation kubus_inquiry kubus_outline kubus_references kubus_selectors Boost::json fmt::fmt)
