# regent_log has the log and the small files beside it.
# regent_storage is the store. Only engine/rocks_*.cc may include rocksdb/ headers.

regent_library(regent_log FOLDERS disk log DEPS regent_contract regent_raft absl::status absl::statusor glog::glog)
# The tests recover logs hundreds of thousands of times: optimise this library in debug builds, too.
regent_always_optimize(regent_log)

set(rocks_sources rocks_check.cc rocks_checked_paths.cc rocks_engine.cc rocks_file_reads.cc rocks_file_sums.cc rocks_full_disk.cc
    rocks_key_scans.cc rocks_log.cc rocks_reader.cc rocks_secrets.cc rocks_space.cc rocks_versions.cc)
list(TRANSFORM rocks_sources PREPEND engine/)
regent_library(regent_storage FOLDERS engine mvcc cluster state backup EXCLUDE ${rocks_sources}
               DEPS regent_log regent_contract regent_raft absl::status absl::statusor absl::btree absl::flat_hash_map glog::glog)
regent_library(regent_exchange FOLDERS etcd_file archive follow
               DEPS regent_storage regent_proto regent_external_sodium regent_external_zstd OpenSSL::Crypto absl::time)
regent_library(regent_rocks_engine DEPS regent_storage regent_external_rocksdb SOURCES ${rocks_sources})
