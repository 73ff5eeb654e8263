regent_test(witness_tests SOURCES check_in_test.cc race_test.cc formats_test.cc pair_test.cc partner_watch_test.cc DEPS regent_witness regent_peer regent_bucket)
