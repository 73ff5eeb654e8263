# oracle.cc compares our decoders with the protobuf library. The fuzz target uses it, too.
regent_test(api_tests
            SOURCES errors_test.cc key_range_test.cc reused_buffer_test.cc wire_test.cc validate_test.cc decode_test.cc encode_test.cc
                    services_test.cc auth_service_test.cc contenders_test.cc guard_test.cc key_set_test.cc kv_service_test.cc other_services_test.cc range_stream_test.cc oracle.cc
            DEPS regent_service regent_contract regent_proto)

if(REGENT_FUZZ)
  add_executable(fuzz_request ${CMAKE_SOURCE_DIR}/tests/fuzz/request_decode.cc oracle.cc)
  target_link_libraries(fuzz_request PRIVATE regent_flags regent_service regent_contract regent_proto)
  target_link_options(fuzz_request PRIVATE -fsanitize=fuzzer)
  set_target_properties(fuzz_request PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/fuzz)
endif()
