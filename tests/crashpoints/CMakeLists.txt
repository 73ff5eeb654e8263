# Enumerates the crashes of a node whose log and store are on one disk in memory; see enumeration.h.
add_executable(crash_points main.cc enumeration.cc checks.cc workload.cc life.cc history.cc mutants.cc)
target_link_libraries(crash_points PRIVATE regent_flags regent_rocks_disk regent_memory_engine regent_scheduler
                                           regent_node regent_start)
