component(table DEPS kubus_object kubus_codec kubus_jsonpath kubus_selectors)
