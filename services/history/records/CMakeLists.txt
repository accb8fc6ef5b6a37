component(history
  SRCS chain.cc record.cc
  TESTS record_test.cc
  DEPS kubus_base kubus_secrets OpenSSL::Crypto PkgConfig::ZSTD)
component(retention
  SRCS retention.cc
  TESTS retention_test.cc
  DEPS kubus_base kubus_schema)
add_subdirectory(file)
add_subdirectory(fetch)
