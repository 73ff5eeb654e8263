regent_test(watch_tests
  SOURCES watch/watch_hub_test.cc watch/watch_matcher_test.cc watch/watch_model_test.cc
  DEPS regent_node regent_scheduler)
regent_test(node_tests
  SOURCES kv/node_test.cc kv/lease_keeper_test.cc replica/purger_test.cc kv/node_memory_test.cc kv/node_cold_test.cc
          replica/defragmenter_test.cc kv/node_quota_test.cc kv/node_disk_full_test.cc replica/flusher_test.cc replica/slow_requests_test.cc
          replica/snapshot_receiver_test.cc replica/snapshot_sender_test.cc replica/compaction_planner_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_scheduler)
regent_test(cluster_tests
  SOURCES replica/cluster_test.cc replica/command_format_test.cc replica/failover_test.cc membership/join_model_test.cc
          membership/lone_start_test.cc membership/membership_test.cc kv/lease_expiry_test.cc replica/partition_times_test.cc
          replica/leader_silence_test.cc membership/leadership_test.cc kv/lease_checkpoint_test.cc kv/slow_apply_test.cc
          membership/cluster_view_test.cc replica/silent_member_test.cc replica/pools_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_network)
regent_test(pace_tests
  SOURCES replica/batch_pace_test.cc replica/copy_pace_test.cc replica/copy_progress_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_network)
regent_test(rollback_tests
  SOURCES replica/upgrade_rules_test.cc replica/rollback_period_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_network)
