add_subdirectory(fork)
add_subdirectory(report)
