regent_library(regent_config DEPS regent_net regent_runtime regent_contract glog::glog OpenSSL::Crypto absl::strings PkgConfig::YAML)
