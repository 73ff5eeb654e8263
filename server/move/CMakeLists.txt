regent_library(regent_move EXCLUDE grpc_source.cc DEPS regent_follow regent_control regent_request_messages)
if(REGENT_RPC)
  regent_library(regent_grpc_source SOURCES grpc_source.cc DEPS regent_move regent_forwarder)
endif()
