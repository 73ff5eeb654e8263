# Two libraries: regent_log (the log and the small files beside it), which sanitizer builds and the fuzzer use without
# RocksDB, and regent_storage (the store). Only rocks_*.cc may include rocksdb/ headers.

file(GLOB log_sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS log_*.cc)
list(APPEND log_sources checked_file.cc crc32c.cc data_folder.cc etcd_guard.cc hex.cc posix_files.cc reserve_file.cc)
regent_library(regent_log DEPS regent_contract regent_raft absl::status absl::statusor glog::glog SOURCES ${log_sources})
# The tests recover logs hundreds of thousands of times: optimise this library in debug builds, too.
target_compile_options(regent_log PRIVATE $<$<CONFIG:Debug>:-O1>)

set(rocks_sources rocks_engine.cc rocks_full_disk.cc rocks_log.cc rocks_reader.cc rocks_space.cc rocks_versions.cc)
regent_library(regent_storage DEPS regent_log regent_contract regent_raft absl::status absl::statusor absl::flat_hash_map glog::glog
               EXCLUDE memory_engine.cc ${log_sources} ${rocks_sources})
regent_library(regent_memory_engine DEPS regent_storage SOURCES memory_engine.cc)
add_subdirectory(etcd_file)
if(REGENT_ROCKSDB)
  regent_library(regent_rocks_engine DEPS regent_storage regent_external_rocksdb SOURCES ${rocks_sources})
endif()
