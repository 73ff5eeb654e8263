regent_test(control_tests SOURCES describe_test.cc status_output_test.cc endpoints_test.cc recover_test.cc monitoring_test.cc settling_test.cc
            DEPS regent_control regent_scheduler PkgConfig::YAMLCPP)
regent_test(control_socket_tests SOURCES socket_test.cc setup_test.cc commands_test.cc DEPS regent_cli)
