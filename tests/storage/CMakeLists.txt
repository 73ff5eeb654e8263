regent_test(log_tests OPTIMIZED
  SOURCES log_benchmark_test.cc log_check_test.cc log_crash_test.cc log_damage_test.cc log_error_test.cc log_format_test.cc
          log_inspection_test.cc log_lost_segments_test.cc log_model_test.cc log_posix_test.cc log_regressions_test.cc log_rules_test.cc
          log_workload.cc damaged_log.cc
  DEPS regent_log regent_test_support)
regent_test(data_folder_tests SOURCES data_folder_test.cc etcd_guard_test.cc DEPS regent_log regent_test_support)
regent_test(store_tests
  SOURCES store_cluster_test.cc store_compaction_test.cc store_counts_test.cc store_crash_test.cc store_engine_test.cc store_fixture.cc store_format_test.cc store_hash_test.cc store_members_test.cc
          store_kv_test.cc store_range_test.cc store_rows_test.cc store_txn_test.cc stored_row_test.cc store_limits_test.cc store_scan_test.cc store_cold_test.cc cluster_settings_test.cc
          store_rows_of_archive_test.cc store_rows_of_move_test.cc
  DEPS regent_storage regent_memory_engine)
regent_test(etcd_file_tests SOURCES etcd_file_test.cc store_fixture.cc
  DEPS regent_exchange regent_storage regent_memory_engine regent_test_support)
regent_test(backup_tests SOURCES backup_test.cc store_fixture.cc DEPS regent_storage regent_memory_engine regent_test_support)
regent_test(follow_tests SOURCES source_revisions_test.cc DEPS regent_exchange regent_memory_engine)
if(NOT REGENT_SANITIZE STREQUAL thread)  # that sanitizer cannot see the locks of Debian's RocksDB
  target_link_libraries(store_tests PRIVATE regent_rocks_engine)
  target_compile_definitions(store_tests PRIVATE REGENT_STORE_ROCKSDB)
  target_sources(store_tests PRIVATE rocks_check_test.cc)
  target_link_libraries(backup_tests PRIVATE regent_rocks_engine)
  target_sources(backup_tests PRIVATE rocks_backup_test.cc)
endif()
