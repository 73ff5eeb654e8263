regent_library(regent_auth DEPS regent_service regent_config regent_net regent_runtime regent_external_crypt
               regent_external_jwt absl::flat_hash_map absl::strings OpenSSL::Crypto)
# cpp-jwt calls functions that OpenSSL 3 has deprecated.
target_compile_definitions(regent_auth PRIVATE OPENSSL_SUPPRESS_DEPRECATED)
