# kubus-cni starts six times for each Pod, and loading shared libraries would take most of its time. Debian has no static fmt, and the
# project's libraries need the shared one. So the program compiles the few files that it uses of them again.
set(base ${CMAKE_SOURCE_DIR}/schemas/lib/base)
set(host ${CMAKE_SOURCE_DIR}/services/common/host)
add_executable(kubus-cni ../main.cc ../addresses.cc ../bridge_settings.cc ../docker_resolver.cc ../links.cc
  ${base}/check.cc ${base}/ip.cc ${base}/result.cc ${base}/strings.cc
  ${host}/node/pod_network/pod_addresses.cc ${host}/os/files.cc ${host}/os/installation.cc ${host}/os/programs.cc)
set_target_properties(kubus-cni PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(kubus-cni PRIVATE ${CMAKE_SOURCE_DIR})
target_include_directories(kubus-cni SYSTEM PRIVATE ${NETLINK_INCLUDE_DIRS})
target_compile_definitions(kubus-cni PRIVATE FMT_HEADER_ONLY)
target_link_options(kubus-cni PRIVATE -static-pie)
# With a search path for libraries, a static program crashes at its start.
set_target_properties(kubus-cni PROPERTIES SKIP_BUILD_RPATH ON INSTALL_RPATH "")
foreach(library boost_json boost_container nl-3)
  find_library(KUBUS_STATIC_${library} lib${library}.a REQUIRED)
  target_link_libraries(kubus-cni PRIVATE ${KUBUS_STATIC_${library}})
endforeach()
set_property(GLOBAL APPEND PROPERTY KUBUS_PROGRAMS kubus-cni)
