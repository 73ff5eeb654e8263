# The damage matrices. tests/corrupt/run runs them, together with the cases that use the real server.
add_executable(corrupt_matrix main.cc outcome_table.cc log_matrix.cc metadata_matrix.cc store_matrix.cc
               ${CMAKE_SOURCE_DIR}/tests/storage/damaged_log.cc ${CMAKE_SOURCE_DIR}/tests/storage/log_workload.cc)
target_link_libraries(corrupt_matrix PRIVATE regent_flags regent_log regent_test_support regent_rocks_engine)
# For tests/cluster.
add_executable(change_value change_value.cc)
target_link_libraries(change_value PRIVATE regent_flags regent_log regent_rocks_engine)
