regent_test(forced_cluster_tests
  SOURCES start/forced_cluster_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_network)
regent_test(archive_restore_tests
  SOURCES restore/restore_choice_test.cc restore/restore_damage_test.cc restore/restore_property_test.cc ../../storage/store_fixture.cc
  DEPS regent_exchange regent_new_node regent_memory_engine regent_test_support)
regent_test(snapshot_install_tests
  SOURCES start/snapshot_install_test.cc start/recovery_request_test.cc start/new_member_test.cc start/start_plan_test.cc
          start/survey_test.cc start/founding_test.cc
  DEPS regent_rocks_disk regent_memory_engine regent_node regent_start)
