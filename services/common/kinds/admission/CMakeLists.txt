component(admission
  DEPS fmt::fmt kubus_codec kubus_confinement kubus_guests kubus_object kubus_pods kubus_quantity kubus_schema_api kubus_validation Boost::json)
