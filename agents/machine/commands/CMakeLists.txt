# A library of its own, which only the CLI links.
component(machine_commands
  DEPS kubus_machine kubus_confinement kubus_diagnosis kubus_explanation kubus_policy kubus_quantity kubus_usage kubus_validation)
