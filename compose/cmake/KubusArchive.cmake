# The preset `archive`: the fastest programs, at about three times the time to build. compose/release builds them with
# KUBUS_PROFILE=generate, runs compose/bundle/train, and builds them again in the same folder with KUBUS_PROFILE=use.
set(KUBUS_PROFILE "" CACHE STRING "generate or use a profile, or neither")
# A profile names functions by their files' paths, which ccache would rewrite in the first pass only.
unset(CMAKE_CXX_COMPILER_LAUNCHER)
add_compile_options(-fno-plt -g1 -ffile-prefix-map=${CMAKE_SOURCE_DIR}=.) # -g1: line numbers for crash reports
add_link_options(-flto=auto -g1)
# When it inlines this much, gcc imagines empty strings in the reflection header of FlatBuffers. At link time it also imagines that
# a vector grows where it is shortened. The other presets keep both warnings.
add_compile_options(-Wno-stringop-overread)
add_link_options(-Wno-stringop-overread -Wno-stringop-overflow)

# For the code that handles requests and events. With them it is compiled again for each program and for each pass, so the folders that
# call optimize_less() or optimize_least() get -O2 alone. The profile saves the store about 9 % of its instructions, and link-time
# optimization then another 6 %. Without a profile it saves nothing.
if(KUBUS_PROFILE STREQUAL generate)
  set(KUBUS_BUSY_OPTIONS -flto=auto -fprofile-generate -g0)
  add_link_options(-fprofile-generate)
elseif(KUBUS_PROFILE STREQUAL use)
  # Threads share the counters, which makes them slightly inconsistent. Code that the training doesn't reach is still optimized for speed.
  set(KUBUS_BUSY_OPTIONS -flto=auto -fprofile-use -fprofile-correction -fprofile-partial-training -Wno-missing-profile)
endif()

# A sixth of the instructions for a Pod's start are Boost.JSON's. Compiled here, its small functions can be inlined.
find_package(Boost 1.81 REQUIRED COMPONENTS container)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/boost_json.cc CONTENT "#include <boost/json/src.hpp>\n")
add_library(kubus_boost_json STATIC ${CMAKE_BINARY_DIR}/gen/boost_json.cc)
target_compile_options(kubus_boost_json PRIVATE ${KUBUS_BUSY_OPTIONS})
target_link_libraries(kubus_boost_json PUBLIC Boost::container)
add_library(Boost::json ALIAS kubus_boost_json)
