# The program of the image that holds a Pod's namespaces open. Static: the image holds nothing else.
add_executable(kubus-pause pause.c)
target_compile_options(kubus-pause PRIVATE -fno-sanitize=all)
target_link_options(kubus-pause PRIVATE -static -fno-sanitize=all)

# The images, beside the programs: build/<preset>/images.
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/images/pause.tar
  COMMAND ${CMAKE_COMMAND} -E env KUBUS_SYSROOT=${CMAKE_SYSROOT}
    ${CMAKE_CURRENT_SOURCE_DIR}/build ${CMAKE_BINARY_DIR}/images ${CMAKE_BINARY_DIR}/bin ${CMAKE_CROSSCOMPILING_EMULATOR}
  DEPENDS kubus-image kubus-pause ${CMAKE_CURRENT_SOURCE_DIR}/build VERBATIM)
add_custom_target(images ALL DEPENDS ${CMAKE_BINARY_DIR}/images/pause.tar)
