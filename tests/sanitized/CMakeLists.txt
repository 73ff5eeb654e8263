# The whole program with sanitizers, for tests/sanitized/run.
if(REGENT_SANITIZE AND TARGET regent_tested)
  add_library(regent_report_files OBJECT report_files.cc)
  target_compile_definitions(regent_report_files PRIVATE REGENT_REPORTS="${CMAKE_BINARY_DIR}/reports")
  target_link_libraries(regent_tested PUBLIC regent_report_files)
  # As a shared library, UndefinedBehaviorSanitizer ignores log_path beside AddressSanitizer.
  target_link_options(regent_tested PRIVATE -static-libasan -static-libubsan)
endif()
