component(versions DEPS kubus_object kubus_codec)
