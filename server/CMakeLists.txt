add_subdirectory(base)
add_subdirectory(transport)
add_subdirectory(core)
add_subdirectory(healing)
add_subdirectory(admin)
add_subdirectory(startup)
add_subdirectory(features)
add_subdirectory(cli)
add_subdirectory(app)

# regent_program(name source...)
function(regent_program name)
  add_executable(${name} ${ARGN})
  # The linker keeps the first copy of each inline function, which must be an optimised one.
  get_property(hot_libraries GLOBAL PROPERTY REGENT_HOT_LIBRARIES)
  target_link_libraries(${name} PUBLIC ${hot_libraries} regent_process regent_cli regent_external_acl)
  if(REGENT_SANITIZE)
    return()
  endif()
  target_link_libraries(${name} PUBLIC regent_external_jemalloc regent_external_static)
  # A build ID would depend on the directory of the build, through the debugging information.
  target_link_options(${name} PRIVATE -Wl,--gc-sections -Wl,--build-id=none
                      -Wl,--wrap=_ZN7rocksdb6crc32c6ExtendEjPKcm -Wl,--wrap=arc4random -Wl,--wrap=arc4random_buf)
  set_target_properties(${name} PROPERTIES RULE_LAUNCH_LINK ${CMAKE_CURRENT_SOURCE_DIR}/base/linking/link-static
                                           LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/base/linking/link-static)
  set_target_properties(${name} PROPERTIES SKIP_BUILD_RPATH ON)  # with a search path, a static program crashes at its start
endfunction()

set(sources main.cc app/process/store_writer.cc)
if(NOT REGENT_SANITIZE)
  list(APPEND sources base/linking/allocator.cc base/linking/older_glibc.cc base/linking/rocks_crc32c.cc base/linking/stack_frames.cc)
endif()
# The program of the Debian package.
regent_program(regent ${sources})
# The same code without any shared library, for all other systems.
regent_program(regent_static EXCLUDE_FROM_ALL $<TARGET_OBJECTS:regent> base/linking/foreign_system.cc)
set_target_properties(regent_static PROPERTIES OUTPUT_NAME regent-static)
target_link_options(regent_static PRIVATE -static-pie)
target_link_libraries(regent_static PRIVATE $<TARGET_NAME_IF_EXISTS:regent_external_new_openssl>)
