regent_library(regent_bucket DEPS regent_archive_objects regent_config regent_net regent_runtime regent_external_beast
                                  regent_external_expat absl::strings)
# Boost.Beast compiles slowly, so its user is in no group of files.
set_source_files_properties(response_parser.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
