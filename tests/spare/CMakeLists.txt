regent_test(spare_tests SOURCES machine_load_test.cc route_test.cc spare_wire_test.cc DEPS regent_entrance regent_links)
if(REGENT_RPC)
  regent_test(forwarder_tests SOURCES detour_test.cc forwarder_test.cc DEPS regent_forwarder regent_service)
endif()
