component(placement
  DEPS kubus_bus_kit kubus_codec kubus_guests kubus_machine_ports kubus_object kubus_pods kubus_pushed kubus_quantity kubus_storage Boost::json)
