regent_library(regent_replica FOLDERS watch replica DEPS regent_messages absl::flat_hash_map absl::function_ref)
regent_library(regent_core FOLDERS membership kv DEPS regent_replica regent_kubernetes regent_exchange)
