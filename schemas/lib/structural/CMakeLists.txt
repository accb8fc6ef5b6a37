component(structural DEPS kubus_cel kubus_codec kubus_validation ${KUBUS_RE2_LIBRARY} TEST_DEPS kubus_patch)
