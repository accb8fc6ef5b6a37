# flatbuffer_schema(NAME FILES a.fbs … [OBJECT_API | READ_ONLY])
# Generates <build>/gen/schemas/<path>_generated.h for every file (paths relative to schemas/) and the target
# kubus_schema_<NAME>, which others depend on. OBJECT_API adds the costly object API: for small schemas only.
# The bodies of the costly functions are compiled once (outline_generated.py), or not at all for schemas that are READ_ONLY in C++.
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
  if(S_READ_ONLY)
    set(scope INTERFACE)
    add_library(${lib} INTERFACE)
  else()
    set(scope PUBLIC)
    add_library(${lib} STATIC ${sources})
    target_precompile_headers(${lib} REUSE_FROM kubus_headers)
  endif()
  add_dependencies(${lib} ${lib}_gen)
  target_include_directories(${lib} SYSTEM ${scope} ${CMAKE_BINARY_DIR}/gen ${CMAKE_BINARY_DIR}/gen/schemas)
  target_link_libraries(${lib} ${scope} ${KUBUS_FLATBUFFERS_LIBRARY})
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
  # A unity build would lose the dependency.
  set_source_files_properties(${embed} PROPERTIES OBJECT_DEPENDS ${out} SKIP_UNITY_BUILD_INCLUSION ON)
  add_library(kubus_reflection STATIC ${embed})
endfunction()
