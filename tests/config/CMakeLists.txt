add_executable(read_config read_config.cc)  # for compare.py
target_link_libraries(read_config PRIVATE regent_flags regent_config)
add_dependencies(unit_tests read_config)
