regent_library(regent_messages FOLDERS messages DEPS regent_runtime regent_raft regent_storage regent_service)
regent_library(regent_peer FOLDERS peer DEPS regent_messages regent_config regent_proto)

set(gateway_sources json/json_call.cc json/json_gateway.cc json/json_shape.cc json/json_stream.cc)
regent_library(regent_rpc FOLDERS http grpc json EXCLUDE ${gateway_sources} http/web_socket.cc
               DEPS regent_net regent_service regent_web_socket PkgConfig::NGHTTP2)
# Boost.Beast compiles slowly, so its only user is in no group of files.
regent_library(regent_web_socket COLD SOURCES http/web_socket.cc DEPS regent_external_beast absl::statusor)
set_target_properties(regent_web_socket PROPERTIES UNITY_BUILD OFF)
# Only the gateway needs the generated messages; the handlers behind it decode by hand.
add_library(regent_json_gateway STATIC ${gateway_sources})
target_link_libraries(regent_json_gateway PUBLIC regent_http PRIVATE regent_message_json regent_proto)

set(front_sources front/client_tls.cc front/front.cc)
regent_library(regent_http FOLDERS front EXCLUDE ${front_sources} DEPS regent_rpc)
regent_library(regent_front SOURCES ${front_sources} DEPS regent_http regent_json_gateway regent_config)

regent_library(regent_auth FOLDERS auth DEPS regent_service regent_config regent_external_crypt regent_external_json absl::flat_hash_map)

# Only the files grpc_* include grpcpp/.
set(grpc_sources forward/entrance.cc forward/grpc_calls.cc forward/grpc_client.cc)
regent_library(regent_forward FOLDERS forward EXCLUDE ${grpc_sources} DEPS regent_http regent_peer regent_proto)
regent_library(regent_grpc_forward SOURCES ${grpc_sources} DEPS regent_forward regent_external_grpc)
