# Compiler, linker and warnings for every target.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none, and a scan would defeat the compiler cache
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
# `kubus upgrade` puts libraries there that a machine may lack.
set(CMAKE_BUILD_RPATH $ORIGIN/kubus-libraries)
# Frame pointers cost a percent of speed, and make every profile of a running program show who called.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG -fno-omit-frame-pointer")
set(CMAKE_CXX_FLAGS_DEBUG "-O1 -g1 -fno-omit-frame-pointer")
option(KUBUS_DEBUG "keep every variable for a debugger" OFF)
if(KUBUS_DEBUG)
  # Split debug information stays beside the objects, so that the test programs don't each get a copy.
  # fmt optimizes its own functions. If gcc tracks their variables, gdb stops at every function before its arguments are in place.
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g -gsplit-dwarf -fno-var-tracking")
endif()

set(KUBUS_SANITIZE "" CACHE STRING "sanitizers, as -fsanitize= takes them")
if(KUBUS_SANITIZE)
  # With sanitizers on, gcc imagines empty strings in the reflection header of FlatBuffers.
  add_compile_options(-fsanitize=${KUBUS_SANITIZE} -fno-sanitize-recover=all -Wno-stringop-overread)
  add_link_options(-fsanitize=${KUBUS_SANITIZE})
endif()

# The protections of Debian's own packages, and the bounds checks of the standard library. Debian's compilers make every program
# position-independent by default. tests/release/hardened checks the result.
add_compile_options(-fstack-protector-strong -Wformat -Werror=format-security -D_GLIBCXX_ASSERTIONS)
add_link_options(LINKER:-z,relro,-z,now,-z,noexecstack,--build-id)
# Its variants of the C library's functions would bypass the sanitizers, and need optimization.
if(NOT KUBUS_SANITIZE AND NOT KUBUS_DEBUG)
  add_compile_options(-D_FORTIFY_SOURCE=2)
endif()

add_compile_options(-Wall -Wextra -Wno-missing-field-initializers)
# On arm64, char is unsigned and gcc fuses multiplications with additions. Members of one store must compute the same on every machine.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  add_compile_options(-fsigned-char -ffp-contract=off -Wno-psabi)
endif()
# gcc collects its garbage less often, for about 100 MB more.
add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:--param=ggc-min-heapsize=524288>)

# See KubusBatches.cmake. In a batch gcc takes every file for a header that exports names of an anonymous namespace.
option(KUBUS_UNITY "compile several files of a target as one" ON)
add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
set(KUBUS_TEST_BATCH_SIZE 8)
set(KUBUS_UNIT_TEST_SECONDS 600) # only to end a test that hangs, so it must suffice on a slow and busy machine
if(CMAKE_CROSSCOMPILING OR KUBUS_SANITIZE OR KUBUS_DEBUG)
  set(KUBUS_UNIT_TEST_SECONDS 1800) # in an emulator, with a sanitizer, or without optimization
endif()

find_program(KUBUS_CCACHE ccache)
if(KUBUS_CCACHE)
  # Paths below the checkout count as relative ones, so that what one checkout compiled serves all others.
  # The few C files aren't cached: they embed other files by .incbin, and ccache wouldn't see those change.
  # The sloppiness lets ccache accept precompiled headers.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_INODECACHE=1
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${KUBUS_CCACHE})
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang) # see the script `precompile`; without preprocessing, a miss costs little
    list(INSERT CMAKE_CXX_COMPILER_LAUNCHER 1 CCACHE_PCH_EXTSUM=1 CCACHE_DEPEND=1)
  endif()
  if(KUBUS_DEBUG) # an object of another checkout would lead the debugger to that checkout's sources
    list(FILTER CMAKE_CXX_COMPILER_LAUNCHER EXCLUDE REGEX "^CCACHE_(BASEDIR|NOHASHDIR)=")
  endif()
endif()
find_program(KUBUS_MOLD mold)
if(KUBUS_MOLD AND NOT CMAKE_CROSSCOMPILING) # see compose/bundle/cross.cmake
  # If the code ends just before a page does, mold 1.10 begins the protected data in an unmapped page, and the program can't start.
  # With separate-code, the data always begins a page.
  add_link_options(-fuse-ld=mold LINKER:-z,separate-code)
endif()

find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Boost 1.81 REQUIRED COMPONENTS program_options)
option(KUBUS_ARCHIVE "optimize everything fully, as for the archive" OFF)
if(KUBUS_ARCHIVE)
  include(KubusArchive)
else()
  find_package(Boost 1.81 REQUIRED COMPONENTS json)
endif()
find_package(fmt REQUIRED)
find_package(ZLIB REQUIRED)
find_package(spdlog REQUIRED)
find_package(GTest REQUIRED)
include(GoogleTest)
find_package(PkgConfig REQUIRED)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
find_program(KUBUS_FLATC flatc REQUIRED)
pkg_check_modules(YAML_CPP REQUIRED IMPORTED_TARGET yaml-cpp)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
# Linked statically, because `kubus upgrade` installs no packages on nodes.
find_library(KUBUS_FLATBUFFERS_LIBRARY libflatbuffers.a REQUIRED)
find_library(KUBUS_LMDB_LIBRARY lmdb REQUIRED)
find_library(KUBUS_TCMALLOC_LIBRARY tcmalloc_minimal REQUIRED)
find_library(KUBUS_NATS_LIBRARY nats REQUIRED)
include(CheckSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES ${KUBUS_NATS_LIBRARY})
check_symbol_exists(natsConnection_ProcessCloseEvent nats/nats.h KUBUS_NATS_CLOSE_EVENT)
unset(CMAKE_REQUIRED_LIBRARIES)
find_library(KUBUS_ZMQ_LIBRARY zmq REQUIRED)

# kubus_libraft: the core of libraft. It is linked statically, so programs need neither libuv nor a package from backports.
# Older versions can lose committed entries. The version is read on every run because the package can be upgraded in place.
find_path(KUBUS_LIBRAFT_INCLUDE_DIR raft.h)
find_library(KUBUS_LIBRAFT_LIBRARY libraft.a)
set(libraft_version 0)
if(EXISTS "${KUBUS_LIBRAFT_LIBRARY}" AND EXISTS "${KUBUS_LIBRAFT_INCLUDE_DIR}/raft.h")
  file(STRINGS ${KUBUS_LIBRAFT_INCLUDE_DIR}/raft.h libraft_defines REGEX "^#define RAFT_VERSION_(MAJOR|MINOR) ")
  if(libraft_defines MATCHES "MAJOR ([0-9]+).*MINOR ([0-9]+)")
    set(libraft_version ${CMAKE_MATCH_1}.${CMAKE_MATCH_2})
  endif()
endif()
if(libraft_version VERSION_LESS 0.22)
  message(FATAL_ERROR "libraft-dev is missing or older than 0.22; run `compose/install build`, which takes it from backports on Debian 12")
endif()
add_library(kubus_libraft STATIC IMPORTED GLOBAL)
set_target_properties(kubus_libraft PROPERTIES
  IMPORTED_LOCATION ${KUBUS_LIBRAFT_LIBRARY} INTERFACE_INCLUDE_DIRECTORIES ${KUBUS_LIBRAFT_INCLUDE_DIR})

# find_grpc(MODULE): the target kubus_<MODULE> for a pkg-config module of gRPC. pkg_check_modules() takes half a minute for each: it
# runs pkg-config a dozen times, also for static linking, and each run expands all paths through Abseil's libraries.
function(find_grpc MODULE)
  if(NOT KUBUS_LIBRARIES_OF_${MODULE})
    execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --libs ${MODULE} OUTPUT_VARIABLE libraries COMMAND_ERROR_IS_FATAL ANY)
    separate_arguments(libraries UNIX_COMMAND "${libraries}")
    list(REMOVE_DUPLICATES libraries)
    set(KUBUS_LIBRARIES_OF_${MODULE} ${libraries} CACHE INTERNAL "")
  endif()
  add_library(kubus_${MODULE} INTERFACE)
  target_link_libraries(kubus_${MODULE} INTERFACE ${KUBUS_LIBRARIES_OF_${MODULE}})
endfunction()

# For programs that spend a tenth of their time and more on taking memory and giving it back. Sanitizers have an
# allocator of their own.
function(use_tcmalloc PROGRAM)
  if(NOT KUBUS_SANITIZE)
    target_link_libraries(${PROGRAM} PRIVATE kubus_allocator ${KUBUS_TCMALLOC_LIBRARY})
  endif()
endfunction()
