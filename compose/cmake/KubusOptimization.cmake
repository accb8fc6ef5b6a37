# How much each target is optimized. Optimizing takes most of a build's time, so only the code that handles requests and events gets -O2.
# The two macros apply to the targets that a folder and its subfolders define after the call.
set(KUBUS_LESS_OPTIMIZED -O1)
set(KUBUS_UNOPTIMIZED -O0 -U_FORTIFY_SOURCE) # fortified functions need optimization

# The preset `release` uses clang, which compiles three times as fast without optimization. gcc would gain only a seventh.
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND NOT KUBUS_SANITIZE AND NOT KUBUS_ARCHIVE)
  set(KUBUS_QUICK TRUE)
  # By default clang inlines up to a cost of 225, also at -O1. That takes a quarter of its time, and gains little.
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-mllvm=-inline-threshold=100>)
  list(APPEND KUBUS_LESS_OPTIMIZED $<$<COMPILE_LANGUAGE:CXX>:-mllvm=-inline-threshold=15>)
  # clang is 6 % faster with this allocator.
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env LD_PRELOAD=${KUBUS_TCMALLOC_LIBRARY})
  set(CMAKE_CXX_ARCHIVE_FINISH "") # ar has already written the index
endif()

# optimize_folder(HEADERS OPTION…)
macro(optimize_folder HEADERS)
  get_directory_property(folder_options COMPILE_OPTIONS)
  list(REMOVE_ITEM folder_options ${KUBUS_LESS_OPTIMIZED} ${KUBUS_UNOPTIMIZED} ${KUBUS_BUSY_OPTIONS})
  if(KUBUS_ARCHIVE)
    list(APPEND folder_options -O2)
  elseif(NOT KUBUS_DEBUG)
    list(APPEND folder_options ${ARGN})
  endif()
  set_property(DIRECTORY PROPERTY COMPILE_OPTIONS ${folder_options})
  set(KUBUS_HEADERS ${HEADERS})
endmacro()

# For code whose speed matters a little, or that reads from strangers on the network and so needs _FORTIFY_SOURCE.
macro(optimize_less)
  optimize_folder(kubus_headers ${KUBUS_LESS_OPTIMIZED})
endmacro()

# For code that mostly waits, and that reads only from authenticated peers. The common templates that it calls are still optimized.
macro(optimize_least)
  if(KUBUS_QUICK)
    optimize_folder(kubus_unoptimized_headers ${KUBUS_UNOPTIMIZED})
  else()
    optimize_less()
  endif()
endmacro()

# Each object file has a copy of the templates and inline functions that it didn't inline, and the linker keeps the first. If that is
# from a less optimized folder, all others run the slow copy. So this names a program's optimized libraries first, those with -O2 before
# those with -O1. It covers the shipped programs and the simulators. Call it once, when all targets are defined.
function(prefer_optimized_code)
  get_property(programs GLOBAL PROPERTY KUBUS_SEPARATE)
  foreach(program ${programs} kubus-components)
    libraries_of(libraries ${program})
    set(less "")
    foreach(library ${libraries})
      get_property(options TARGET ${library} PROPERTY COMPILE_OPTIONS)
      if(NOT options MATCHES "(^|;)-O")
        target_link_options(${program} PRIVATE $<TARGET_FILE:${library}>)
      elseif(NOT -O0 IN_LIST options AND NOT KUBUS_ARCHIVE)
        list(APPEND less $<TARGET_FILE:${library}>)
      endif()
    endforeach()
    target_link_options(${program} PRIVATE ${less})
  endforeach()
endfunction()

# Sets the variable to the project's static libraries that the program links, also through others.
function(libraries_of LIBRARIES PROGRAM)
  set(open ${PROGRAM})
  set(seen "")
  set(found "")
  while(open)
    list(POP_FRONT open target)
    if(NOT TARGET "${target}" OR target IN_LIST seen)
      continue()
    endif()
    list(APPEND seen ${target})
    foreach(property LINK_LIBRARIES INTERFACE_LINK_LIBRARIES)
      get_property(more TARGET ${target} PROPERTY ${property})
      list(APPEND open ${more})
    endforeach()
    get_property(type TARGET ${target} PROPERTY TYPE)
    if(type STREQUAL STATIC_LIBRARY AND target MATCHES "^kubus_")
      list(APPEND found ${target})
    endif()
  endwhile()
  set(${LIBRARIES} ${found} PARENT_SCOPE)
endfunction()
