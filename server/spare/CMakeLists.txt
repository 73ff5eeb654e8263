# Only the files grpc_* include grpcpp/.
regent_library(regent_entrance SOURCES entrance.cc spare_wire.cc DEPS regent_http regent_replica regent_proto)
regent_library(regent_links SOURCES member_links.cc role_rules.cc route.cc DEPS regent_peer)
if(REGENT_RPC)
  regent_library(regent_forwarder SOURCES bounded_read.cc detour.cc forwarder.cc grpc_client.cc grpc_calls.cc repeated_read.cc
                 DEPS regent_entrance regent_links PkgConfig::GRPCPP)
endif()
