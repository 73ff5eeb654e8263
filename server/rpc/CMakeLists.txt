# Only grpc_engine.cc includes grpcpp/.
regent_library(regent_rpc FOLDERS http grpc json EXCLUDE grpc/grpc_engine.cc json/json_call.cc json/json_gateway.cc json/json_shape.cc json/json_stream.cc http/web_socket.cc
               DEPS regent_net regent_runtime regent_service regent_web_socket PkgConfig::NGHTTP2)
# Boost.Beast compiles slowly, so its only user is in no group of files.
regent_library(regent_web_socket SOURCES http/web_socket.cc DEPS regent_external_beast absl::statusor)
set_target_properties(regent_web_socket PROPERTIES UNITY_BUILD OFF)
if(REGENT_SANITIZE STREQUAL thread)  # it cannot follow the fences of Asio, which a connection with one thread does not need
  target_compile_options(regent_web_socket PRIVATE -Wno-tsan)
endif()
# Only the gateway needs the generated messages; the handlers behind it decode by hand.
add_library(regent_json_gateway STATIC json/json_call.cc json/json_gateway.cc json/json_shape.cc json/json_stream.cc)
target_link_libraries(regent_json_gateway PUBLIC regent_http PRIVATE regent_message_json regent_proto)
add_library(regent_grpc_engine STATIC grpc/grpc_engine.cc)
target_link_libraries(regent_grpc_engine PUBLIC regent_http regent_external_grpc)
