# Only the files grpc_* include grpcpp/.
regent_library(regent_forward EXCLUDE entrance.cc grpc_calls.cc grpc_client.cc DEPS regent_http regent_peer regent_replica regent_proto regent_service)
regent_library(regent_grpc_forward SOURCES entrance.cc grpc_calls.cc grpc_client.cc DEPS regent_forward regent_external_grpc)
