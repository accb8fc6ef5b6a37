pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET GLOBAL libnghttp2>=1.52)
component(http DEPS kubus_base kubus_bus kubus_http_messages kubus_pki OpenSSL::SSL Boost::boost Threads::Threads PkgConfig::NGHTTP2)
# Beast's client and WebSockets take most of the time to compile, and seldom change.
set_target_properties(kubus_http PROPERTIES UNITY_BUILD_MODE GROUP)
set_source_files_properties(answer.cc connection.cc http1.cc http2.cc request_parser.cc server.cc target.cc PROPERTIES UNITY_GROUP server)
set_source_files_properties(tunnel.cc websocket.cc websocket_client.cc PROPERTIES UNITY_GROUP upgrades)
