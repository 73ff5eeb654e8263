# Tools of the crash suite: a client with many writers, and a file system that can lose unsynced data.
add_executable(crash_client crash_client.cc crash_verify.cc crash_write.cc rpc_client.cc)
target_link_libraries(crash_client PRIVATE regent_flags regent_contract regent_external_grpc)

if(TARGET PkgConfig::FUSE3)
  add_executable(dropfs dropfs.cc dropfs_journal.cc)
  target_link_libraries(dropfs PRIVATE regent_flags PkgConfig::FUSE3)
endif()
