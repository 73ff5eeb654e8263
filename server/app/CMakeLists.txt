# Many tests run a node without the rest of a member. The folder process/ belongs to the program: see ../CMakeLists.txt.
set(node_sources node.cc node_calls.cc)
regent_library(regent_node SOURCES ${node_sources} DEPS regent_healing)
regent_library(regent_app EXCLUDE ${node_sources} DEPS regent_node regent_start regent_hot_features regent_cold_features regent_move)
regent_library(regent_process COLD FOLDERS process EXCLUDE process/store_writer.cc
               DEPS regent_app regent_auth regent_grpc_forward regent_restore regent_external_acl)
