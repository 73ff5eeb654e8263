regent_test(healing_tests
  SOURCES controller/controller_test.cc repair/data_comparison_test.cc controller/healing_test.cc history/history_guard_test.cc
          history/history_rules_test.cc controller/joining_test.cc controller/kubernetes_zone_test.cc history/left_behind_test.cc
          health/member_health_test.cc health/member_reports_test.cc repair/space_alarm_test.cc repair/space_keeper_test.cc
          health/stop_permission_test.cc health/slow_disk_test.cc health/progress_rules_test.cc repair/history_trimmer_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_network)
regent_test(voters_tests
  SOURCES placement/choose_test.cc placement/availability_test.cc placement/placement_test.cc placement/views.cc
  DEPS regent_healing)
regent_test(witness_tests
  SOURCES witness/check_in_test.cc witness/race_test.cc witness/formats_test.cc witness/pair_test.cc witness/partner_watch_test.cc
  DEPS regent_healing regent_peer regent_config)

# Compares the choice with a slow model of its rules in random views. Planted bugs prove that the comparison works.
add_executable(voters_model placement/main.cc placement/check.cc placement/model.cc placement/random_view.cc placement/views.cc)
target_link_libraries(voters_model PRIVATE regent_flags regent_healing)
regent_always_optimize(voters_model)
