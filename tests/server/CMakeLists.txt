# One line per suite. Everything that links gRPC depends on REGENT_RPC.
regent_test(metrics_tests SOURCES metrics_test.cc DEPS regent_runtime)
regent_test(runtime_tests SOURCES request_memory_test.cc runtime_loop_test.cc DEPS regent_runtime)
regent_test(watch_tests SOURCES watch_hub_test.cc watch_matcher_test.cc watch_model_test.cc DEPS regent_node regent_scheduler)
regent_test(node_tests SOURCES node_test.cc directory_backups_test.cc lease_keeper_test.cc purger_test.cc node_memory_test.cc node_cold_test.cc defragmenter_test.cc node_quota_test.cc node_disk_full_test.cc flusher_test.cc slow_requests_test.cc snapshot_receiver_test.cc snapshot_sender_test.cc compaction_planner_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_scheduler)
regent_test(cluster_tests SOURCES cluster_test.cc command_format_test.cc controller_test.cc data_comparison_test.cc failover_test.cc forced_cluster_test.cc healing_test.cc history_guard_test.cc history_rules_test.cc join_model_test.cc joining_test.cc kubernetes_zone_test.cc left_behind_test.cc member_health_test.cc member_reports_test.cc lone_start_test.cc membership_test.cc space_alarm_test.cc space_keeper_test.cc stop_permission_test.cc lease_expiry_test.cc partition_times_test.cc leader_silence_test.cc leadership_test.cc slow_disk_test.cc slow_apply_test.cc cluster_view_test.cc
  DEPS regent_node regent_memory_engine regent_test_support regent_network)
regent_test(guard_tests SOURCES copy_progress_test.cc event_guard_test.cc DEPS regent_node regent_memory_engine regent_test_support regent_network)
regent_test(testimony_tests SOURCES testimony_test.cc DEPS regent_members regent_peer)
regent_test(http_tests SOURCES http_receiver_test.cc json_input_test.cc json_scan_test.cc request_stats_test.cc rpc_http_test.cc rpc_listener_test.cc tls_listener_test.cc web_socket_test.cc DEPS regent_http)
regent_test(h2_tests OPTIMIZED SOURCES byte_queue_test.cc rpc_h2_headers_test.cc rpc_h2_test.cc rpc_h2_flood_test.cc rpc_h2_turn_test.cc DEPS regent_http)
regent_test(json_gateway_tests SOURCES json_gateway_test.cc DEPS regent_json_gateway regent_proto)
regent_test(auth_tests SOURCES tokens_test.cc DEPS regent_auth)
if(REGENT_RPC)
  regent_test(rpc_tests SOURCES rpc_engine_test.cc DEPS regent_grpc_engine)
  add_executable(rpc_echo_server rpc_echo_server.cc)
  target_link_libraries(rpc_echo_server PRIVATE regent_grpc_engine)
endif()
