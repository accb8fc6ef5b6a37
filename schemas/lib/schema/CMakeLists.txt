component(schema DEPS kubus_base kubus_reflection Boost::json ${KUBUS_FLATBUFFERS_LIBRARY})
