pkg_check_modules(TAP_LIBRARIES REQUIRED IMPORTED_TARGET libbpf>=1.1 libnl-3.0)
find_program(KUBUS_BPF_CLANG NAMES clang-19 clang REQUIRED)

# The program is the same for all little-endian machines. libbpf needs -g for the types of the maps.
set(object ${CMAKE_CURRENT_BINARY_DIR}/program.o)
file(GLOB inputs CONFIGURE_DEPENDS bpf/*)
add_custom_command(OUTPUT ${object}
  COMMAND ${KUBUS_BPF_CLANG} -target bpfel -mcpu=v2 -O2 -g -Wall -ffreestanding -ffile-prefix-map=${CMAKE_SOURCE_DIR}=. -I .
    -idirafter ${CMAKE_SYSROOT}/usr/include -idirafter ${CMAKE_SYSROOT}/usr/include/${CMAKE_LIBRARY_ARCHITECTURE} -nostdlibinc
    -c ${CMAKE_CURRENT_SOURCE_DIR}/bpf/program.c -o ${object}
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} DEPENDS ${inputs} ${CMAKE_SOURCE_DIR}/services/common/kinds/calls/probe_ttl.h
  COMMENT "Compiling the eBPF program" VERBATIM)
set(embed ${CMAKE_CURRENT_BINARY_DIR}/embed.c)
file(CONFIGURE OUTPUT ${embed} @ONLY CONTENT [[
__asm__(".section .rodata\n.balign 8\n.global kubus_tap_begin, kubus_tap_end\n"
        "kubus_tap_begin:\n.incbin \"@object@\"\nkubus_tap_end:\n.previous\n");
]])
set_source_files_properties(${embed} PROPERTIES OBJECT_DEPENDS ${object})
add_library(kubus_call_tap_program STATIC ${embed})

component(call_tap DEPS kubus_call_tap_program kubus_base kubus_os PkgConfig::TAP_LIBRARIES)
