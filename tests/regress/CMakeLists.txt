# The tests of tests/regress/table that need no server process. tests/regress/run runs each with its planted bug.
regent_test(regression_tests
  SOURCES raft_regressions_test.cc cluster_regressions_test.cc membership_regressions_test.cc peer_regressions_test.cc store_regressions_test.cc sim_regressions_test.cc watch_regressions_test.cc
          ${CMAKE_SOURCE_DIR}/tests/raft/cluster.cc
  DEPS regent_raft_checks regent_model regent_sim regent_peer)

# For clock_jumps: a wall clock that jumps, and a client with leases.
add_library(shifted_clock SHARED shifted_clock.cc)
target_link_libraries(shifted_clock PRIVATE regent_flags ${CMAKE_DL_LIBS})
add_executable(clock_leases clock_leases.cc ${CMAKE_SOURCE_DIR}/tests/crash/rpc_client.cc)
target_link_libraries(clock_leases PRIVATE regent_flags regent_contract regent_external_grpc)
