component(codec DEPS kubus_schema kubus_fieldset kubus_quantity Boost::json PkgConfig::YAML_CPP)
