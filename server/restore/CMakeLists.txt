regent_library(regent_new_node SOURCES archive_target.cc new_node.cc stranded_store.cc take_over.cc
               DEPS regent_members regent_config regent_runtime regent_etcd_file regent_storage regent_contract regent_proto absl::strings absl::time)
regent_library(regent_restore SOURCES restore.cc restore_arguments.cc key_import.cc kine_file.cc microk8s_archive.cc source_file.cc
                       container.cc kine_damage.cc source_choice.cc source_import.cc sqlite_file.cc sqlite_log.cc
                       deferred_signals.cc site_archive.cc
               DEPS regent_bucket regent_archive_objects regent_net regent_new_node regent_rocks_engine regent_external_archive regent_external_minizip regent_external_sqlite3 ZLIB::ZLIB)
