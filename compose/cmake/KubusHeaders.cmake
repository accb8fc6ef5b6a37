# Parsing the common headers takes a third of a batch's time, and instantiating their templates another third. So common_headers.h is
# precompiled, once for each kind of options. With clang, the precompiled header also contains the instances that common_templates.h uses,
# and its inline functions are compiled only once, into a library.

# A precompiled header serves only files that are compiled with the same macros.
add_compile_definitions(BOOST_CONTAINER_DYN_LINK BOOST_CONTAINER_NO_LIB BOOST_JSON_DYN_LINK BOOST_JSON_NO_LIB FMT_SHARED)
add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fpch-preprocess>)
# gcc 13 and later turn these on at -O2, and reject a header that was precompiled with other values, as in folders with -O1.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13)
  add_compile_options(-munroll-only-small-loops -mvzeroupper)
endif()
if(KUBUS_QUICK)
  # The library has all inline functions of the headers, and the unused ones call functions that a program may lack.
  add_link_options(LINKER:--gc-sections,--as-needed)
  # CMake would also name the header's source, whose absolute path would keep other checkouts from using the compiler cache.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
endif()

file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/empty.cc CONTENT "")
# precompile_common_headers(TARGET [HEADER…])
function(precompile_common_headers TARGET)
  add_library(${TARGET} STATIC ${CMAKE_BINARY_DIR}/gen/empty.cc)
  target_precompile_headers(${TARGET} PRIVATE <compose/cmake/common_headers.h> ${ARGN})
  target_include_directories(${TARGET} PUBLIC ${CMAKE_SOURCE_DIR})
  target_include_directories(${TARGET} SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/gen ${CMAKE_BINARY_DIR}/gen/schemas)
  add_dependencies(${TARGET} kubus_schema_api_gen kubus_schema_bus_gen)
  if(KUBUS_QUICK)
    target_precompile_headers(${TARGET} PRIVATE <compose/cmake/common_templates.h>)
    target_compile_options(${TARGET} PRIVATE -fpch-codegen -ffunction-sections -fdata-sections "SHELL:-Xclang -building-pch-with-obj")
  endif()
  set_property(TARGET ${TARGET} PROPERTY CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/precompile ${CMAKE_CXX_COMPILER_LAUNCHER})
endfunction()

precompile_common_headers(kubus_headers)
precompile_common_headers(kubus_test_headers <gtest/gtest.h> <gmock/gmock.h>)
target_compile_options(kubus_test_headers PRIVATE ${KUBUS_UNOPTIMIZED})
target_link_libraries(kubus_test_headers PRIVATE GTest::gmock)
if(KUBUS_QUICK)
  precompile_common_headers(kubus_unoptimized_headers)
  target_compile_options(kubus_unoptimized_headers PRIVATE ${KUBUS_UNOPTIMIZED})
endif()

# gcc takes the options for link-time optimization from the precompiled header.
set(KUBUS_HEADERS kubus_headers)
if(KUBUS_ARCHIVE)
  add_compile_options(${KUBUS_BUSY_OPTIONS})
  set(KUBUS_HEADERS kubus_busy_headers)
  precompile_common_headers(${KUBUS_HEADERS})
endif()

# use_headers(TARGET HEADERS): compiles the target with one of the precompiled headers above.
function(use_headers TARGET HEADERS)
  set_target_properties(${TARGET} PROPERTIES PRECOMPILE_HEADERS_REUSE_FROM ${HEADERS})
  target_link_libraries(${TARGET} PRIVATE ${HEADERS})
endfunction()
