// Sends the sanitizers' reports to files. A cluster survives the crash of a node, so a test may pass despite a report. The options
// are compiled in, because tests start the program with environments of their own.
// NOLINTBEGIN(bugprone-reserved-identifier)
extern "C" const char* __asan_default_options() { return "log_path=" REGENT_REPORTS "/report"; }
extern "C" const char* __ubsan_default_options() { return "log_path=" REGENT_REPORTS "/report:print_stacktrace=1"; }
// NOLINTEND(bugprone-reserved-identifier)
