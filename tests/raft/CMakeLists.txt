regent_test(raft_tests OPTIMIZED
  SOURCES cluster.cc script.cc explorer.cc
          golden_test.cc explorer_test.cc election_test.cc replication_test.cc commit_test.cc durability_test.cc
          reads_test.cc limits_test.cc parts_test.cc membership_test.cc old_images_test.cc learners_test.cc
  DEPS regent_raft_checks regent_healing)
target_compile_definitions(raft_tests PRIVATE REGENT_RAFT_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
# Without optimisation, the thousands of random schedules take minutes.
regent_always_optimize(raft_tests)
