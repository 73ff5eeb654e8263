# Deterministic simulation of complete nodes in virtual time.
add_library(regent_scheduler STATIC scheduler.cc)
target_link_libraries(regent_scheduler PUBLIC regent_flags regent_runtime)

add_library(regent_network STATIC network.cc)
target_link_libraries(regent_network PUBLIC regent_flags regent_scheduler regent_node regent_start)

add_library(regent_sim STATIC run.cc canaries.cc canary_table.cc child.cc program.cc seeds.cc cluster_run.cc counters.cc healing_checker.cc join_client.cc machine.cc membership_client.cc message_text.cc mutants.cc
                              raft_invariants.cc recoveries.cc settled.cc slow_applies.cc workload.cc watch_client.cc truth.cc user_client.cc)
target_link_libraries(regent_sim PUBLIC regent_flags regent_network regent_node regent_raft_checks regent_memory_engine
                                        regent_test_support glog::glog)
# Machines that run a node's whole life.
add_library(regent_site STATIC disks.cc file_engine.cc narrator.cc wires.cc peer_port.cc simulated_channel.cc simulated_host.cc process.cc installation.cc ledger.cc site_clients.cc life_checker.cc site.cc
                               site_operator.cc site_faults.cc disaster_run.cc repair_run.cc spare_run.cc client_call.cc node_client.cc forwarding_run.cc half_broken_run.cc
                               histories.cc untidy_run.cc founding_run.cc revision_run.cc)
target_link_libraries(regent_site PUBLIC regent_flags regent_sim regent_app)
regent_test(life_tests SOURCES program_test.cc endings_test.cc feature_test.cc forwarding_restart_test.cc found_faults_test.cc lost_writes_test.cc repeated_term_test.cc site_checks_test.cc DEPS regent_site)
# Sites with an archive or a witness.
add_library(regent_archived_site STATIC blocking_loop.cc simulated_bucket.cc archive_load.cc archive_checker.cc site_archive.cc
                                        archive_faults.cc archive_run.cc site_run.cc site_witness.cc pair_run.cc undo_operator.cc)
target_link_libraries(regent_archived_site PUBLIC regent_flags regent_site regent_cold_features)
# Sites that move from etcd or kine.
add_library(regent_moving_site STATIC simulated_etcd.cc forgotten_users.cc kine_clients.cc move_clients.cc move_run.cc cluster_modes.cc)
target_link_libraries(regent_moving_site PUBLIC regent_flags regent_archived_site regent_service)
# Not unit tests: they are too slow without optimisation, and the sanitizers cannot follow the stacks of blocking_loop.h.
add_executable(sim_archive_cases archive_cases_test.cc pair_cases_test.cc)
target_link_libraries(sim_archive_cases PRIVATE regent_archived_site GTest::gmock GTest::gtest GTest::gtest_main)
set_target_properties(sim_archive_cases PROPERTIES REGENT_UNOPTIMIZED ON)
add_executable(sim_route_cases route_cases_test.cc cluster_modes_test.cc)
target_link_libraries(sim_route_cases PRIVATE regent_moving_site GTest::gmock GTest::gtest GTest::gtest_main)
set_target_properties(sim_route_cases PROPERTIES REGENT_UNOPTIMIZED ON)
add_executable(sim main.cc)
target_link_libraries(sim PRIVATE regent_sim)
add_executable(sim_cluster cluster_main.cc)
target_link_libraries(sim_cluster PRIVATE regent_moving_site)
if(TARGET regent_external_jemalloc)  # a fifth faster
  target_link_libraries(sim PRIVATE regent_external_jemalloc)
  target_link_libraries(sim_cluster PRIVATE regent_external_jemalloc)
  target_link_libraries(sim_archive_cases PRIVATE regent_external_jemalloc)
endif()
