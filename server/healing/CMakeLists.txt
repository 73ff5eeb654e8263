regent_library(regent_healing FOLDERS placement health history repair controller witness DEPS regent_core regent_config OpenSSL::Crypto)
