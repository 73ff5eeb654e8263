cmake_minimum_required(VERSION 4.4)
project(regent LANGUAGES CXX)

set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "Regent needs GCC ${oldest_GNU} or clang ${oldest_Clang}, but ${CMAKE_CXX_COMPILER} has the version "
                      "${CMAKE_CXX_COMPILER_VERSION}. Put a newer g++ first on the PATH (see deploy/install-tools), and delete ${CMAKE_BINARY_DIR}.")
endif()

# Options that CMakePresets.json sets.
option(REGENT_FUZZ "Build the fuzz targets (clang)" OFF)
option(REGENT_PLANTED_BUGS "Keep the bugs that tests switch on (raft/planted_bug.h). Packages and images are built without them" ON)
option(REGENT_UNITY "Compile the files of a target as one group: a full build is three times as fast, a rebuild after a change slower" OFF)
option(REGENT_STRICT "Treat warnings as errors. deploy/quickstart turns this off, because users may have newer compilers with new warnings" ON)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # Regent has no modules, and the scan would preprocess each file twice
# Not CMAKE_POSITION_INDEPENDENT_CODE: it gives programs another flag than libraries, and both share a precompiled header.
add_compile_options($<IF:$<STREQUAL:$<TARGET_PROPERTY:TYPE>,SHARED_LIBRARY>,-fPIC,-fPIE> -pthread)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# A static library does not wait for the libraries that it uses: only programs need those.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)
set(CMAKE_UNITY_BUILD ${REGENT_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

find_program(CCACHE ccache)
if(CCACHE)
  # Settings that let all clones of the repository share one cache, whether strict or not.
  if(NOT REGENT_STRICT)
    set(LENIENT CCACHE_IGNOREOPTIONS=-w)
  endif()
  add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
  # Clang writes the working directory into a precompiled header. With this PWD, the header fits every clone and preset.
  set(CMAKE_CXX_COMPILER_LAUNCHER env PWD=/proc/self/cwd CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${LENIENT}
      CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
  # ccache needs the sloppiness above and these flags for precompiled headers.
  if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
    add_compile_options("SHELL:-Xclang -fno-pch-timestamp")
    # CMake's own flags have an absolute path that ccache does not recognise, so no two build directories would share a result.
    set(CMAKE_CXX_COMPILE_OPTIONS_CREATE_PCH -Xclang -emit-pch -Xclang -include -Xclang cmake_pch.hxx -x c++-header)
    set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
  else()
    add_compile_options(-fpch-preprocess)
  endif()
endif()
find_program(MOLD mold)
if(MOLD AND NOT REGENT_SANITIZE)
  # GCC adds libatomic through a linker script that the mold of Debian 13 cannot parse. Nothing needs that library.
  add_link_options(-fuse-ld=mold $<$<CXX_COMPILER_ID:GNU>:-fno-link-libatomic>)
endif()

# A GCC that was itself built for a glibc before 2.30 measures the timeouts of condition variables and locks by the wall clock.
# If that clock were set back, the threads would sleep until it had caught up. These macros select the monotonic clock.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1 _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1 _GLIBCXX_USE_PTHREAD_RWLOCK_CLOCKLOCK=1)

add_library(regent_flags INTERFACE)
target_include_directories(regent_flags INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})  # the second has generated headers
target_compile_options(regent_flags INTERFACE -Wall -Wextra -Werror -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
                                              -Wimplicit-fallthrough -Wno-missing-field-initializers)
target_compile_options(regent_flags INTERFACE -Wno-cpp)  # Debian's abseil includes <ciso646>, which answers with a #warning
if(CMAKE_CXX_COMPILER_ID MATCHES Clang)
  target_compile_options(regent_flags INTERFACE -Wthread-safety)
  # Debian compiles its libraries with an older g++, and clang would give some of abseil's templates other symbols.
  target_compile_options(regent_flags INTERFACE -fclang-abi-compat=17)
else()
  # GCC reports the first in the standard library's own code under -O2, and the second in unity builds.
  target_compile_options(regent_flags INTERFACE -Wno-maybe-uninitialized -Wno-subobject-linkage)
  if(REGENT_UNITY)
    # GCC stops inlining in files that are too large. Allow a group as much as its files have separately: up to 40 × 10,000.
    target_compile_options(regent_flags INTERFACE --param=large-unit-insns=400000)
    # GCC's garbage collector takes a tenth of the time of a large group if it starts at the default of 128 MiB.
    target_compile_options(regent_flags INTERFACE --param=ggc-min-heapsize=524288)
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

# A library consists of one or more folders of a layer. Each library costs several seconds for the templates that all of them use, so
# small folders share one. tests/tidy checks the includes against the layers of docs/architecture.md.
#
#   regent_library(name [COLD] [DEPS target...] [SOURCES file... | FOLDERS folder... EXCLUDE file...])
#                                    builds a static library, from all .cc files of FOLDERS (default: this one) or SOURCES.
#                                    COLD: its speed hardly matters. GCC then optimises little, and compiles it twice as fast
#   regent_test(name SOURCES file... DEPS target... [OPTIMIZED])
#                                    builds a program of unit tests. OPTIMIZED: the test's own code runs long. Without it, it
#                                    compiles three times as fast

# For code that takes minutes in a debug build.
function(regent_always_optimize target)
  if(CMAKE_BUILD_TYPE STREQUAL Debug)
    target_compile_options(${target} PRIVATE -O1)
    set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endif()
endfunction()

function(regent_library name)
  cmake_parse_arguments(ARG "COLD" "" "DEPS;SOURCES;FOLDERS;EXCLUDE" ${ARGN})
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
  target_link_libraries(${name} PUBLIC regent_flags ${ARG_DEPS})
  if(NOT ARG_COLD)
    set_property(GLOBAL APPEND PROPERTY REGENT_HOT_LIBRARIES ${name})
  elseif(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT CMAKE_BUILD_TYPE STREQUAL Debug)
    set_target_properties(${name} PROPERTIES REGENT_COLD ON)
  endif()
endfunction()

function(regent_test name)
  cmake_parse_arguments(ARG "OPTIMIZED" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE regent_flags ${ARG_DEPS} GTest::gmock GTest::gtest GTest::gtest_main)
  if(NOT ARG_OPTIMIZED)
    set_target_properties(${name} PROPERTIES REGENT_UNOPTIMIZED ON)
  endif()
  set_property(GLOBAL APPEND_STRING PROPERTY REGENT_UNIT_PROGRAMS "$<TARGET_FILE:${name}>\t$<JOIN:$<TARGET_PROPERTY:${name},SOURCES>,\t>\n")
  add_dependencies(unit_tests ${name})
endfunction()
add_custom_target(unit_tests)  # builds all programs of regent_test

enable_testing()

add_subdirectory(third_party)
add_subdirectory(api/contract)
add_subdirectory(raft)
add_subdirectory(storage)
add_subdirectory(api/service)
add_subdirectory(server)
add_subdirectory(tests)
regent_precompile(${CMAKE_SOURCE_DIR})

# CTest asks tests/schedule for the tests each time that it starts, so a new scenario needs no new configuration.
get_property(unit_programs GLOBAL PROPERTY REGENT_UNIT_PROGRAMS)
file(GENERATE OUTPUT unit_programs.tsv CONTENT "${unit_programs}")
configure_file(tests/schedule/list_tests.cmake.in list_tests.cmake @ONLY)
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${CMAKE_BINARY_DIR}/list_tests.cmake)
