regent_test(admin_tests
  SOURCES describe_test.cc status_output_test.cc endpoints_test.cc recover_test.cc listings_test.cc monitoring_test.cc settling_test.cc
          witness_start_test.cc upgrade_test.cc
  DEPS regent_admin regent_scheduler PkgConfig::YAMLCPP)
