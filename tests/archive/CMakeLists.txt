regent_test(archive_undo_tests SOURCES undo_rules_test.cc undo_test.cc DEPS regent_undo)
regent_test(archive_operating_tests SOURCES operating_test.cc DEPS regent_cli regent_archive regent_forward)
regent_test(bucket_tests SOURCES directory_bucket_test.cc response_parser_test.cc s3_bucket_test.cc site_file_test.cc DEPS regent_bucket)
regent_test(bucket_contract_tests SOURCES bucket_contract_test.cc DEPS regent_bucket)
regent_test(archive_restore_tests
  SOURCES restore_choice_test.cc restore_damage_test.cc restore_property_test.cc ../storage/store_fixture.cc
  DEPS regent_archive_objects regent_new_node regent_memory_engine regent_test_support)
regent_test(archiver_tests SOURCES archive_rules_test.cc spool_test.cc DEPS regent_archive regent_test_support)
