component(storage
  DEPS kubus_bus_kit kubus_codec kubus_object kubus_quantity kubus_secrets kubus_selectors kubus_schema_api Boost::json)
