regent_test(spare_tests SOURCES machine_load_test.cc route_test.cc spare_wire_test.cc upstream_test.cc DEPS regent_forward regent_scheduler)
regent_test(forwarding_thread_tests SOURCES threads_test.cc DEPS regent_forward)
regent_test(forwarder_tests SOURCES detour_test.cc forwarder_test.cc DEPS regent_grpc_forward regent_service)
