regent_library(regent_runtime FOLDERS runtime net
               DEPS regent_contract OpenSSL::SSL resolv
               absl::any_invocable absl::strings absl::core_headers absl::status absl::statusor glog::glog Threads::Threads ZLIB::ZLIB)
regent_library(regent_config COLD FOLDERS config bucket
               DEPS regent_runtime regent_exchange OpenSSL::Crypto PkgConfig::YAML regent_external_beast regent_external_expat absl::time)
# Boost.Beast compiles slowly, so its user is in no group of files.
set_source_files_properties(bucket/response_parser.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
regent_library(regent_kubernetes FOLDERS kubernetes DEPS regent_runtime regent_storage regent_external_json)
