component(spdy SRCS spdy.cc spdy_headers.cc DEPS kubus_base ZLIB::ZLIB)
component(bytestream_keys SRCS keys.cc DEPS kubus_bus ${KUBUS_ZMQ_LIBRARY})
component(bytestream EXCEPT keys.cc spdy.cc spdy_headers.cc
  DEPS kubus_bytestream_keys kubus_os kubus_pki kubus_spdy kubus_schema_bus Boost::boost OpenSSL::SSL
  TEST_DEPS kubus_bus_host kubus_bus_sim)
