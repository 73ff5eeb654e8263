# etcd's database file: writes it from the store, and reads it into a new store.
regent_library(regent_etcd_file DEPS regent_storage regent_contract regent_proto regent_raft absl::status absl::statusor glog::glog OpenSSL::Crypto)
