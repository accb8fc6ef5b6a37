optimize_less()
component(guests
  DEPS fmt::fmt kubus_base kubus_codec kubus_object kubus_pods kubus_policy kubus_pushed kubus_schema_api kubus_storage Boost::json)
