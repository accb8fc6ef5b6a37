optimize_least()
component(plan DEPS kubus_inquiry kubus_selectors kubus_undo kubus_versions fmt::fmt)
