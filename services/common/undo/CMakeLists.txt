optimize_less()
component(undo DEPS kubus_inquiry kubus_patch fmt::fmt)
