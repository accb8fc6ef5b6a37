add_subdirectory(fork)
