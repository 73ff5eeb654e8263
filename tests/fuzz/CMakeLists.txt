# A fuzz target is a file with LLVMFuzzerTestOneInput. With REGENT_FUZZ (clang) it becomes fuzz_<name>. In builds without
# sanitizers, <name>_replay_test.cc runs it with fixed inputs under gtest. All those tests share one program, in which each
# target's function has a name of its own. Their inputs are also the fuzzers' seeds (save_seed.h).
if(REGENT_FUZZ)
  add_custom_target(fuzz_targets)
  add_dependencies(fuzz_targets fuzz_request)
elseif(NOT REGENT_SANITIZE)
  regent_test(replay_tests)
  set_target_properties(replay_tests PROPERTIES UNITY_BUILD OFF)
endif()

function(regent_fuzz name)
  cmake_parse_arguments(ARG "" "" "DEPS" ${ARGN})
  if(REGENT_FUZZ)
    add_executable(fuzz_${name} ${name}.cc)
    target_link_libraries(fuzz_${name} PRIVATE regent_flags ${ARG_DEPS})
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzz_targets fuzz_${name})
  elseif(NOT REGENT_SANITIZE)
    file(CONFIGURE OUTPUT ${name}_replay.cc @ONLY CONTENT [[
#define LLVMFuzzerTestOneInput Fuzz_@name@
#include "tests/fuzz/@name@.cc"
#include "tests/fuzz/save_seed.h"
#undef LLVMFuzzerTestOneInput
#define LLVMFuzzerTestOneInput Replay_@name@
extern "C" int Replay_@name@(const uint8_t* data, size_t size) {
  static size_t count = 0;
  regent::testing::SaveSeed("fuzz_@name@", count++, {reinterpret_cast<const char*>(data), size});
  return Fuzz_@name@(data, size);
}
#include "tests/fuzz/@name@_replay_test.cc"
]])
    target_sources(replay_tests PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}_replay.cc)
    target_link_libraries(replay_tests PRIVATE ${ARG_DEPS})
  endif()
endfunction()

regent_fuzz(log DEPS regent_log regent_test_support)
regent_fuzz(command DEPS regent_storage)
regent_fuzz(http_request DEPS regent_front)
regent_fuzz(flags DEPS regent_config)
regent_fuzz(config_file DEPS regent_config)
regent_fuzz(environment_file DEPS regent_config)
regent_fuzz(h2 DEPS regent_front)
regent_fuzz(small_files DEPS regent_log regent_test_support)
regent_fuzz(etcd_file DEPS regent_exchange regent_memory_engine regent_test_support)
regent_fuzz(archive DEPS regent_exchange regent_new_node regent_memory_engine regent_test_support)
regent_fuzz(url DEPS regent_config)
regent_fuzz(bucket DEPS regent_config)
regent_fuzz(json DEPS regent_front regent_service)
regent_fuzz(peer_frame DEPS regent_peer)
regent_fuzz(spare_wire DEPS regent_forward)
regent_fuzz(node_object DEPS regent_node)
regent_fuzz(undo_input DEPS regent_cold_features)
regent_fuzz(usage_input DEPS regent_hot_features)
regent_fuzz(move_input DEPS regent_move)
regent_fuzz(join_token DEPS regent_peer)
regent_fuzz(cluster_file DEPS regent_start)
regent_fuzz(report_filter DEPS regent_admin)
regent_fuzz(member_file DEPS regent_start)
regent_fuzz(tls_handshake DEPS regent_runtime)
regent_fuzz(witness_input DEPS regent_healing regent_config)
regent_fuzz(site_report DEPS regent_cold_features)
regent_fuzz(restore_source DEPS regent_restore regent_memory_engine regent_test_support)
