regent_test(move_tests OPTIMIZED SOURCES following_test.cc kine_test.cc move_steps_test.cc move_walk.cc source_verdict_test.cc DEPS regent_move)
regent_always_optimize(move_tests)

add_executable(source_model source_model_main.cc)
target_link_libraries(source_model PRIVATE regent_flags)

regent_test(follow_tests SOURCES source_revisions_test.cc DEPS regent_follow regent_memory_engine)

add_executable(copy_snapshots copy_snapshots_main.cc)
target_link_libraries(copy_snapshots PRIVATE regent_flags regent_follow regent_memory_engine)
