component(cloudevents SRCS cloudevents.cc TESTS cloudevents_test.cc DEPS kubus_bus_kit kubus_codec
              Boost::json TEST_DEPS kubus_bus_kit_testing)
