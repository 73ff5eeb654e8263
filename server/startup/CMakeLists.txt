# The simulation and the start need these files, but neither RocksDB nor the readers of other programs' files.
set(new_node_sources restore/archive_target.cc restore/new_node.cc restore/restored_state.cc restore/stranded_store.cc restore/take_over.cc)
regent_library(regent_new_node COLD SOURCES ${new_node_sources} DEPS regent_core regent_config regent_proto absl::time)
regent_library(regent_restore FOLDERS restore EXCLUDE ${new_node_sources}
               DEPS regent_config regent_kubernetes regent_new_node regent_rocks_engine regent_external_archive regent_external_minizip regent_external_sqlite3)
regent_library(regent_start COLD FOLDERS start DEPS regent_new_node regent_healing regent_peer regent_admin)
