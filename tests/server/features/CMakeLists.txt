regent_test(directory_backups_tests
  SOURCES backup/directory_backups_test.cc
  DEPS regent_cold_features regent_node regent_memory_engine regent_test_support regent_scheduler)
regent_test(archive_undo_tests SOURCES undo/undo_progress_test.cc undo/undo_rules_test.cc undo/undo_test.cc DEPS regent_cold_features)
regent_test(archive_operating_tests SOURCES archive/operating_test.cc DEPS regent_cli regent_hot_features regent_forward)
regent_test(archiver_tests
  SOURCES archive/archive_rules_test.cc archive/full_disk_test.cc archive/spool_test.cc
  DEPS regent_hot_features regent_memory_engine regent_scheduler regent_test_support)
regent_test(move_tests OPTIMIZED
  SOURCES move/following_test.cc move/kine_test.cc move/move_steps_test.cc move/move_walk.cc move/source_evaluation_test.cc
  DEPS regent_move)
regent_test(usage_tests
  SOURCES usage/describe_usage_test.cc usage/usage_scan_test.cc usage/usage_serving_test.cc ../../storage/store_fixture.cc
  DEPS regent_hot_features regent_memory_engine regent_scheduler)
regent_test(kubernetes_api_tests
  SOURCES kubernetes/api_proxy_test.cc kubernetes/api_servers_test.cc ../../storage/store_fixture.cc
  DEPS regent_cold_features regent_memory_engine regent_test_support regent_scheduler)
regent_test(fleet_tests
  SOURCES fleet/fleet_reader_test.cc fleet/fleet_reporter_test.cc
  DEPS regent_cold_features regent_scheduler)
regent_always_optimize(move_tests)
