regent_test(usage_tests SOURCES describe_usage_test.cc usage_scan_test.cc usage_serving_test.cc ../storage/store_fixture.cc
            DEPS regent_usage regent_memory_engine regent_scheduler)
