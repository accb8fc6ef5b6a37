optimize_less()
component(pki DEPS kubus_base OpenSSL::Crypto)
target_compile_definitions(kubus_pki_test PRIVATE KUBUS_REQUEST="${CMAKE_SOURCE_DIR}/tests/kubernetes/oracle/data/request.pem")
