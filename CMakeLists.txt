cmake_minimum_required(VERSION 3.25)
project(regent LANGUAGES CXX)

# Options that CMakePresets.json sets. A sanitizer build omits libraries that Debian ships without instrumentation.
option(REGENT_RPC "Build the targets that link gRPC: the server binary and its RPC engine" ON)
option(REGENT_ROCKSDB "Build the targets that link RocksDB; without it, tests use the in-memory engine" ON)
option(REGENT_FUZZ "Build the fuzz targets (clang)" OFF)
option(REGENT_UNITY "Compile the files of a target in groups: a full build is three times as fast, a rebuild after a change slower" OFF)
option(REGENT_STRICT "Treat warnings as errors. deploy/quickstart turns this off, because users may have newer compilers with new warnings" ON)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# Not CMAKE_POSITION_INDEPENDENT_CODE: it gives programs another flag than libraries, and both share a precompiled header.
add_compile_options(-fPIC -pthread)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# A static library does not wait for the libraries that it uses: only programs need those. So a build of the program leaves
# out the libraries with planted bugs, which only tests link.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
set(CMAKE_UNITY_BUILD ${REGENT_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 12)

find_program(CCACHE ccache)
if(CCACHE)
  # Settings that let all clones of the repository share one cache, whether strict or not.
  if(NOT REGENT_STRICT)
    set(LENIENT CCACHE_IGNOREOPTIONS=-w)
  endif()
  add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${LENIENT}
      CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
  # ccache needs the sloppiness above and these flags for precompiled headers.
  if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
    add_compile_options("SHELL:-Xclang -fno-pch-timestamp")
  else()
    add_compile_options(-fpch-preprocess)
  endif()
endif()
find_program(MOLD mold)
if(MOLD AND NOT CMAKE_CXX_COMPILER_ID MATCHES Clang)
  add_link_options(-fuse-ld=mold)
endif()

add_library(regent_flags INTERFACE)
target_include_directories(regent_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_compile_options(regent_flags INTERFACE -Wall -Wextra -Werror -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
                                              -Wimplicit-fallthrough -Wno-missing-field-initializers)
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  target_compile_options(regent_flags INTERFACE -Wthread-safety)
else()
  # g++ 12 reports the first two in the standard library's own code under -O2, and the third in unity builds.
  target_compile_options(regent_flags INTERFACE -Wno-restrict -Wno-maybe-uninitialized -Wno-subobject-linkage)
  if(REGENT_UNITY AND NOT REGENT_SANITIZE)
    # GCC stops inlining in files that are too large. Allow a group as much as its files have separately: 12 × 10,000.
    target_compile_options(regent_flags INTERFACE --param=large-unit-insns=120000)
  endif()
endif()
if(NOT REGENT_STRICT)
  target_compile_options(regent_flags INTERFACE -w)  # not -Wno-error: ccache may move -Werror behind it
endif()
if(REGENT_SANITIZE)
  add_compile_options(-fsanitize=${REGENT_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${REGENT_SANITIZE})
  if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
    # This saves a quarter of the time to compile.
    add_compile_options(-fsanitize-ignorelist=${CMAKE_SOURCE_DIR}/tests/sanitizer_ignorelist.txt)
  endif()
endif()

# Each folder is a target. Its DEPS are the dependencies listed in docs/architecture.md; tests/tidy checks the includes
# against them.
#
#   regent_library(name [DEPS target...] [SOURCES file... | FOLDERS folder... EXCLUDE file...])
#                                    builds a static library, from all .cc files of FOLDERS (default: this one) or SOURCES
#   regent_test(name SOURCES file... DEPS target... [ARGS arg...] [TIMEOUT seconds] [OPTIMIZED])
#                                    OPTIMIZED: the test's own code runs long. Without it, it compiles three times as fast
#
# Libraries with planted bugs (raft/planted_bug.h) exist twice: <name> for the tests and <name>_shipped for targets with
# the property REGENT_SHIPPED, such as the program.
set(REGENT_LIBRARIES_WITH_PLANTED_BUGS regent_raft regent_log regent_storage regent_etcd_file regent_rocks_engine regent_watch
    regent_replica regent_voters regent_members regent_witness regent_node regent_peer regent_forward regent_start regent_life regent_archive
    regent_move)

# Links `target` with the variant of each library that the program or test at the end of the chain needs.
function(regent_link target)
  foreach(library IN LISTS ARGN)
    if(library IN_LIST REGENT_LIBRARIES_WITH_PLANTED_BUGS)
      set(library $<IF:$<BOOL:$<TARGET_PROPERTY:REGENT_SHIPPED>>,${library}_shipped,${library}>)
    endif()
    target_link_libraries(${target} PUBLIC ${library})
  endforeach()
endfunction()

# For code that takes minutes in a debug build.
function(regent_always_optimize target)
  if(CMAKE_BUILD_TYPE STREQUAL Debug)
    target_compile_options(${target} PRIVATE -O1)
    set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endif()
endfunction()

function(regent_library name)
  cmake_parse_arguments(ARG "" "" "DEPS;SOURCES;FOLDERS;EXCLUDE" ${ARGN})
  if(NOT ARG_SOURCES)
    set(patterns *.cc)
    if(ARG_FOLDERS)
      list(TRANSFORM ARG_FOLDERS APPEND /*.cc OUTPUT_VARIABLE patterns)
    endif()
    file(GLOB ARG_SOURCES RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${patterns})
    if(ARG_EXCLUDE)
      list(REMOVE_ITEM ARG_SOURCES ${ARG_EXCLUDE})
    endif()
  endif()
  add_library(${name} STATIC ${ARG_SOURCES})
  regent_link(${name} regent_flags ${ARG_DEPS})
  if(name IN_LIST REGENT_LIBRARIES_WITH_PLANTED_BUGS)
    add_library(${name}_shipped STATIC EXCLUDE_FROM_ALL ${ARG_SOURCES})
    set_target_properties(${name}_shipped PROPERTIES REGENT_SHIPPED ON)
    target_compile_definitions(${name}_shipped PRIVATE REGENT_SHIPPED)
    regent_link(${name}_shipped regent_flags ${ARG_DEPS})
  else()
    foreach(source IN LISTS ARG_SOURCES)
      file(STRINGS ${source} planted REGEX "PLANTED\\(")
      if(planted)
        message(FATAL_ERROR "${source} has a planted bug: add ${name} to REGENT_LIBRARIES_WITH_PLANTED_BUGS")
      endif()
    endforeach()
  endif()
endfunction()

function(regent_test name)
  cmake_parse_arguments(ARG "OPTIMIZED" "TIMEOUT" "SOURCES;DEPS;ARGS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE regent_flags ${ARG_DEPS} GTest::gmock GTest::gtest GTest::gtest_main)
  if(NOT ARG_OPTIMIZED)
    regent_precompile(${name} regent_test_headers)
  endif()
  add_test(NAME ${name} COMMAND ${name} ${ARG_ARGS} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  set_tests_properties(${name} PROPERTIES TIMEOUT ${ARG_TIMEOUT})
  add_dependencies(unit_tests ${name})
endfunction()
add_custom_target(unit_tests)  # builds all programs of regent_test

enable_testing()

add_subdirectory(third_party)
include(third_party/precompiled_headers.cmake)
add_subdirectory(api/contract)
add_subdirectory(raft)
add_subdirectory(storage)
add_subdirectory(api/service)
add_subdirectory(server)
add_subdirectory(tests)
regent_precompile_the_rest(${CMAKE_SOURCE_DIR})
