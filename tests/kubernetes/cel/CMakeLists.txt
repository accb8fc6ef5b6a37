optimize_least()
component(cel_conformance PROGRAM cel-conformance DEPS kubus_cel)
