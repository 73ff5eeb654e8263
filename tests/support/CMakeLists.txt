# Code that several test suites share.
add_library(regent_test_support STATIC memory_disk.cc)
target_link_libraries(regent_test_support PUBLIC regent_flags regent_log)
regent_always_optimize(regent_test_support)
add_library(regent_rocks_disk STATIC rocks_disk.cc)
target_link_libraries(regent_rocks_disk PUBLIC regent_test_support regent_rocks_engine)
