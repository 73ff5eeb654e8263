regent_library(regent_watch FOLDERS watch DEPS regent_runtime regent_storage regent_service absl::flat_hash_map absl::function_ref)
regent_library(regent_replica FOLDERS replica DEPS regent_watch regent_messages)
regent_library(regent_core FOLDERS membership kv DEPS regent_replica regent_kubernetes regent_etcd_file)
