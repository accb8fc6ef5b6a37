# flatbuffer_schema(NAME FILES a.fbs … [OBJECT_API | READ_ONLY])
# Generates <build>/gen/schemas/<path>_generated.h for every file (paths relative to schemas/) and the target
# kubus_schema_<NAME>, which others depend on. OBJECT_API adds the costly object API: for small schemas only.
# The bodies of the costly functions are compiled once (outline_generated.py), in the library kubus_messages, or not at all for
# schemas that are READ_ONLY in C++.
function(flatbuffer_schema NAME)
  cmake_parse_arguments(S "OBJECT_API;READ_ONLY" "" "FILES" ${ARGN})
  set(flags --cpp --cpp-std c++17 --scoped-enums --keep-prefix -I ${CMAKE_SOURCE_DIR}/schemas)
  if(S_OBJECT_API)
    list(APPEND flags --gen-object-api)
  endif()
  file(GLOB_RECURSE all_fbs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/schemas/*.fbs)
  set(outline ${CMAKE_SOURCE_DIR}/compose/cmake/outline_generated.py)
  foreach(file ${S_FILES})
    get_filename_component(dir ${file} DIRECTORY)
    get_filename_component(stem ${file} NAME_WE)
    set(inline ${CMAKE_BINARY_DIR}/gen/flatc/${dir})
    set(out ${CMAKE_BINARY_DIR}/gen/schemas/${dir}/${stem}_generated)
    add_custom_command(OUTPUT ${out}.h ${out}.cc
      COMMAND ${KUBUS_FLATC} ${flags} -o ${inline} ${CMAKE_SOURCE_DIR}/schemas/${file}
      COMMAND Python3::Interpreter ${outline} ${inline}/${stem}_generated.h ${out}.h ${out}.cc
      DEPENDS ${all_fbs} ${outline} VERBATIM)
    list(APPEND headers ${out}.h)
    list(APPEND sources ${out}.cc)
  endforeach()
  set(lib kubus_schema_${NAME})
  add_custom_target(${lib}_gen DEPENDS ${headers})
  add_library(${lib} INTERFACE)
  add_dependencies(${lib} ${lib}_gen)
  target_include_directories(${lib} SYSTEM INTERFACE ${CMAKE_BINARY_DIR}/gen ${CMAKE_BINARY_DIR}/gen/schemas)
  target_link_libraries(${lib} INTERFACE ${KUBUS_FLATBUFFERS_LIBRARY})
  if(S_READ_ONLY)
    return()
  endif()
  if(NOT TARGET kubus_messages)
    add_library(kubus_messages STATIC)
    use_headers(kubus_messages ${KUBUS_HEADERS})
    compile_in_batches(kubus_messages)
  endif()
  target_sources(kubus_messages PRIVATE ${sources})
  target_link_libraries(kubus_messages PRIVATE ${lib})
  target_link_libraries(${lib} INTERFACE kubus_messages)
endfunction()

# flatbuffer_reflection(FILES a.fbs …): the library kubus_reflection with the reflection data (.bfbs) of the files and all that
# they include, as kubus_reflection_begin … kubus_reflection_end.
function(flatbuffer_reflection)
  cmake_parse_arguments(R "" "" "FILES" ${ARGN})
  file(GLOB_RECURSE all_fbs CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/schemas/*.fbs)
  set(all ${CMAKE_BINARY_DIR}/gen/reflection/all.fbs)
  set(includes "")
  foreach(file ${R_FILES})
    string(APPEND includes "include \"${file}\";\n")
  endforeach()
  file(CONFIGURE OUTPUT ${all} CONTENT "${includes}")
  set(out ${CMAKE_BINARY_DIR}/gen/reflection/all.bfbs)
  add_custom_command(OUTPUT ${out}
    COMMAND ${KUBUS_FLATC} -b --schema --bfbs-comments --bfbs-builtins -I ${CMAKE_SOURCE_DIR}/schemas
            -o ${CMAKE_BINARY_DIR}/gen/reflection ${all}
    DEPENDS ${all_fbs} ${all} VERBATIM)
  set(embed ${CMAKE_BINARY_DIR}/gen/reflection/embed.c)
  file(CONFIGURE OUTPUT ${embed} CONTENT
"__asm__(\".section .rodata\\n.balign 16\\n\"
        \".global kubus_reflection_begin\\nkubus_reflection_begin:\\n.incbin \\\"@out@\\\"\\n\"
        \".global kubus_reflection_end\\nkubus_reflection_end:\\n.byte 0\\n.previous\\n\");\n" @ONLY)
  set_source_files_properties(${embed} PROPERTIES OBJECT_DEPENDS ${out})
  add_library(kubus_reflection STATIC ${embed})
  target_compile_options(kubus_reflection PRIVATE -fno-lto) # which would hide the assembly's symbols
endfunction()
