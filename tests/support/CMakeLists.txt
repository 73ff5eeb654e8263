# Code that several test suites share.
add_library(regent_test_support STATIC memory_disk.cc)
target_link_libraries(regent_test_support PUBLIC regent_flags regent_log)
regent_always_optimize(regent_test_support)
add_library(regent_rocks_disk STATIC rocks_disk.cc)
target_link_libraries(regent_rocks_disk PUBLIC regent_test_support regent_rocks_engine)
regent_library(regent_memory_engine SOURCES memory_engine.cc DEPS regent_storage)
regent_library(regent_raft_checks SOURCES describe.cc invariants.cc DEPS regent_raft)
# A second implementation of the RPC engine, on gRPC's own library, against which the tests compare ours.
regent_library(regent_grpc_engine SOURCES grpc_engine.cc DEPS regent_front regent_external_grpc)
