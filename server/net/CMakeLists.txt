regent_library(regent_net DEPS regent_runtime regent_contract OpenSSL::SSL resolv absl::status absl::statusor absl::strings)
