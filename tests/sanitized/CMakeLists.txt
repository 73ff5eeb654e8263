# The whole program with sanitizers, for tests/sanitized/run.
if(REGENT_SANITIZE)
  # The reports go to files: a cluster survives the crash of a node, so a test may pass despite a report. The options are compiled in,
  # because tests start the program with environments of their own.
  file(CONFIGURE OUTPUT report_files.cc @ONLY CONTENT [[
extern "C" const char* __asan_default_options() { return "log_path=@CMAKE_BINARY_DIR@/reports/report"; }
extern "C" const char* __ubsan_default_options() { return "log_path=@CMAKE_BINARY_DIR@/reports/report:print_stacktrace=1"; }
extern "C" const char* __tsan_default_options() {
  return "log_path=@CMAKE_BINARY_DIR@/reports/report:symbolize=0:exitcode=0:suppressions=@CMAKE_CURRENT_SOURCE_DIR@/thread_suppressions.txt";
}
]])
  add_library(regent_report_files OBJECT ${CMAKE_CURRENT_BINARY_DIR}/report_files.cc)
  target_link_libraries(regent PUBLIC regent_report_files)
endif()
