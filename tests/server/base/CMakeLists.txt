regent_test(metrics_tests SOURCES runtime/metrics_test.cc DEPS regent_runtime)
regent_test(runtime_tests
  SOURCES runtime/request_memory_test.cc runtime/runtime_loop_test.cc runtime/machine_load_test.cc
  DEPS regent_runtime)
regent_test(event_guard_tests
  SOURCES kubernetes/event_guard_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_network)
regent_test(config_tests
  SOURCES config/flags_test.cc config/healing_defaults_test.cc config/validate_test.cc config/config_file_test.cc config/values_test.cc
          config/help_test.cc config/url_test.cc config/duration_test.cc config/identity_test.cc config/environment_file_test.cc
          config/former_options_test.cc config/peer_names_test.cc config/memory_plan_test.cc config/thread_plan_test.cc
  DEPS regent_config ${CMAKE_DL_LIBS})
regent_test(logging_tests
  SOURCES runtime/json_log_test.cc runtime/log_file_test.cc runtime/log_output_test.cc runtime/init_daemon_test.cc
  DEPS regent_runtime)
regent_test(bucket_tests
  SOURCES bucket/directory_bucket_test.cc bucket/response_parser_test.cc bucket/s3_bucket_test.cc bucket/site_file_test.cc
          bucket/known_addresses_test.cc bucket/retrying_bucket_test.cc
  DEPS regent_config)
regent_test(bucket_contract_tests SOURCES bucket/bucket_contract_test.cc DEPS regent_config)
