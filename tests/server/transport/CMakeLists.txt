regent_test(history_summary_tests SOURCES peer/history_summary_test.cc DEPS regent_healing regent_peer)
regent_test(http_tests
  SOURCES http/http_receiver_test.cc json/json_input_test.cc json/json_scan_test.cc front/request_stats_test.cc front/rpc_http_test.cc
          front/rpc_listener_test.cc front/tls_listener_test.cc http/web_socket_test.cc
  DEPS regent_front)
regent_test(h2_tests OPTIMIZED
  SOURCES grpc/byte_queue_test.cc grpc/rpc_h2_headers_test.cc grpc/rpc_h2_test.cc grpc/rpc_h2_flood_test.cc grpc/rpc_h2_turn_test.cc
          grpc/rpc_h2_disk_test.cc grpc/rpc_h2_balance_test.cc
  DEPS regent_front)
regent_test(json_gateway_tests SOURCES json/json_gateway_test.cc DEPS regent_front regent_proto)
regent_test(front_tests SOURCES front/front_test.cc DEPS regent_front)
regent_test(auth_tests SOURCES auth/tokens_test.cc DEPS regent_auth)
regent_test(rpc_tests SOURCES grpc/rpc_engine_test.cc DEPS regent_grpc_engine)
regent_test(peer_tests
  SOURCES peer/address_rules_test.cc peer/copies_test.cc peer/frame_test.cc peer/incarnations_test.cc peer/introductions_test.cc
          peer/join_cluster_test.cc peer/join_token_test.cc peer/keyed_transport_test.cc peer/member_keys_test.cc peer/message_codec_test.cc
          peer/questions_test.cc peer/refusal_rules_test.cc peer/self_certificate_test.cc peer/shared_addresses_test.cc
          peer/system_host_test.cc peer/transport_test.cc peer/transport_tls_test.cc
  DEPS regent_peer)
regent_test(forwarding_tests
  SOURCES forward/route_test.cc forward/spare_wire_test.cc forward/upstream_test.cc
  DEPS regent_forward regent_replica regent_scheduler)
regent_test(forwarding_thread_tests SOURCES forward/threads_test.cc DEPS regent_forward)
regent_test(forwarder_tests SOURCES forward/detour_test.cc forward/forwarder_test.cc DEPS regent_grpc_forward regent_service)
add_executable(rpc_echo_server grpc/rpc_echo_server.cc)
target_link_libraries(rpc_echo_server PRIVATE regent_grpc_engine)
