# The wire contract: protobuf messages (proto/), errors, limits, validation, and requests and results as plain structs.

# The generated code goes to the build directory, under the path that imports and includes use:
# api/contract/proto/<name>.pb.h.
file(GLOB proto_files RELATIVE ${CMAKE_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/proto/*.proto)
foreach(proto IN LISTS proto_files)
  string(REGEX REPLACE "\\.proto$" "" stem ${CMAKE_BINARY_DIR}/${proto})
  add_custom_command(OUTPUT ${stem}.pb.cc ${stem}.pb.h
                     COMMAND protobuf::protoc --proto_path=${CMAKE_SOURCE_DIR} --cpp_out=${CMAKE_BINARY_DIR} ${proto}
                     DEPENDS ${CMAKE_SOURCE_DIR}/${proto} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} VERBATIM)
  list(APPEND generated ${stem}.pb.cc ${stem}.pb.h)
endforeach()
add_library(regent_proto STATIC ${generated})
target_link_libraries(regent_proto PUBLIC protobuf::libprotobuf)
# Generated files define two equal names. In a group, each file gets its own.
set_target_properties(regent_proto PROPERTIES UNITY_BUILD_UNIQUE_ID REGENT_PROTO_FILE UNITY_BUILD_CODE_BEFORE_INCLUDE [[
#define REGENT_JOIN_NAMES(name, file) name##file
#define REGENT_OWN_NAME(name, file) REGENT_JOIN_NAMES(name, file)
#define schemas REGENT_OWN_NAME(schemas_, REGENT_PROTO_FILE)
#define file_default_instances REGENT_OWN_NAME(file_default_instances_, REGENT_PROTO_FILE)]]
                      UNITY_BUILD_CODE_AFTER_INCLUDE [[
#undef REGENT_JOIN_NAMES
#undef REGENT_OWN_NAME
#undef schemas
#undef file_default_instances]])
target_include_directories(regent_proto PUBLIC ${CMAKE_BINARY_DIR})

regent_library(regent_contract DEPS absl::function_ref absl::status absl::statusor absl::strings EXCLUDE message_json.cc request_messages.cc)
# Only these conversions need the protobuf library.
add_library(regent_request_messages STATIC request_messages.cc)
target_link_libraries(regent_request_messages PUBLIC regent_flags regent_proto)
add_library(regent_message_json STATIC message_json.cc)
target_link_libraries(regent_message_json PUBLIC regent_flags absl::status absl::statusor PRIVATE regent_proto)
