optimize_less()
component(pki DEPS kubus_base OpenSSL::Crypto)
set_source_files_properties(pki_test.cc PROPERTIES COMPILE_DEFINITIONS KUBUS_REQUEST="${CMAKE_SOURCE_DIR}/tests/oracle/data/request.pem")
