add_subdirectory(fork)
add_subdirectory(report)
add_subdirectory(program)
