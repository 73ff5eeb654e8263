regent_test(config_tests SOURCES flags_test.cc healing_defaults_test.cc validate_test.cc config_file_test.cc values_test.cc help_test.cc url_test.cc
                                 duration_test.cc identity_test.cc environment_file_test.cc former_options_test.cc peer_names_test.cc
                                 memory_plan_test.cc
            DEPS regent_config ${CMAKE_DL_LIBS})
add_executable(read_config read_config.cc)  # for compare.py
target_link_libraries(read_config PRIVATE regent_flags regent_config)
add_dependencies(unit_tests read_config)
regent_test(logging_tests SOURCES json_log_test.cc log_file_test.cc log_output_test.cc init_daemon_test.cc DEPS regent_runtime)
