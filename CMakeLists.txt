cmake_minimum_required(VERSION 4.4)
project(kubus VERSION 0.5.0 LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/compose/cmake)
include(KubusBatches)
include(KubusBuild)
include(KubusOptimization)
include(KubusHeaders)
include(KubusComponent)
include(KubusSchema)

enable_testing()

add_subdirectory(schemas)
add_subdirectory(bus)
add_subdirectory(services)
add_subdirectory(agents)
add_subdirectory(cli)
add_subdirectory(compose)
add_subdirectory(tests)
add_subdirectory(compose/program)
write_batches()
prefer_optimized_code()

# What people build: programs (with the images that a cluster needs), tests, benchmarks.
get_property(programs GLOBAL PROPERTY KUBUS_PROGRAMS)
add_custom_target(programs DEPENDS ${programs} images)
list(JOIN programs "\n" lines)
file(WRITE ${CMAKE_BINARY_DIR}/programs.txt "${lines}\n") # for compose/package
# Everything that tests with the labels e2e and faults run. tests/run starts them before other targets are built.
add_custom_target(e2e-programs DEPENDS programs access-probe bus-listener history-load store-load tap-probe)
get_property(tests GLOBAL PROPERTY KUBUS_TESTS)
foreach(folder sim fuzz e2e/faults)
  get_property(more DIRECTORY tests/${folder} PROPERTY BUILDSYSTEM_TARGETS)
  list(APPEND tests ${more})
endforeach()
add_custom_target(tests DEPENDS programs ${tests})
get_property(benchmarks DIRECTORY tests/bench PROPERTY BUILDSYSTEM_TARGETS)
add_custom_target(benchmarks DEPENDS programs ${benchmarks})
