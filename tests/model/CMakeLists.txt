# Compares the store with a small model of etcd. Mutants of the store prove that the comparison finds bugs.

add_library(regent_model STATIC driver.cc driver_coverage.cc coverage.cc compare.cc describe.cc edges.cc encoding.cc generator.cc
                                model.cc model_read.cc mutants.cc subject.cc engines.cc)
target_link_libraries(regent_model PUBLIC regent_flags regent_storage regent_memory_engine regent_rocks_engine glog::glog)
add_executable(model_test main.cc)
target_link_libraries(model_test PRIVATE regent_model)
