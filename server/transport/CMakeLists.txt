regent_library(regent_messages FOLDERS messages DEPS regent_runtime regent_raft regent_storage regent_service)
regent_library(regent_peer FOLDERS peer DEPS regent_messages regent_config regent_proto)

set(gateway_sources json/json_call.cc json/json_gateway.cc json/json_shape.cc json/json_stream.cc)
regent_library(regent_rpc FOLDERS http grpc json EXCLUDE ${gateway_sources} http/web_socket.cc
               DEPS regent_runtime regent_service regent_web_socket PkgConfig::NGHTTP2)
# Boost.Beast compiles slowly, so its only user is in no group of files.
regent_library(regent_web_socket COLD SOURCES http/web_socket.cc DEPS regent_external_beast absl::statusor)
set_target_properties(regent_web_socket PROPERTIES UNITY_BUILD OFF)
regent_library(regent_front FOLDERS front DEPS regent_rpc regent_config regent_message_json regent_proto)
# Only the gateway needs the generated messages; the handlers behind it decode by hand.
target_sources(regent_front PRIVATE ${gateway_sources})

regent_library(regent_auth FOLDERS auth DEPS regent_service regent_config regent_external_crypt regent_external_json absl::flat_hash_map)

# Only the files grpc_* include grpcpp/.
set(grpc_sources forward/entrance.cc forward/grpc_calls.cc forward/grpc_client.cc)
regent_library(regent_forward FOLDERS forward EXCLUDE ${grpc_sources} DEPS regent_front regent_peer regent_proto)
regent_library(regent_grpc_forward SOURCES ${grpc_sources} DEPS regent_forward regent_external_grpc)
