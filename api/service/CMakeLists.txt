# The gRPC services. They encode and decode by hand; tests compare the results with the generated messages.
regent_library(regent_service DEPS regent_contract absl::any_invocable absl::status absl::statusor absl::strings glog::glog)
