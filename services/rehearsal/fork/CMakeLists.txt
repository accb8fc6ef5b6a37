component(rehearsal_fork DEPS kubus_inquiry)
