component(outline
  DEPS kubus_codec kubus_diagnosis kubus_inquiry kubus_object kubus_references kubus_schema_api Boost::json fmt::fmt)
