regent_test(move_tests OPTIMIZED SOURCES move_steps_test.cc move_walk.cc DEPS regent_move)
regent_always_optimize(move_tests)

add_executable(source_model source_model_main.cc)
target_link_libraries(source_model PRIVATE regent_flags)
