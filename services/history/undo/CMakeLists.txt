optimize_least()
component(undo DEPS kubus_inquiry kubus_pushed kubus_references kubus_storage kubus_patch kubus_token fmt::fmt)
