regent_library(regent_http DEPS regent_rpc EXCLUDE client_tls.cc front.cc)
regent_library(regent_front SOURCES client_tls.cc front.cc DEPS regent_http regent_json_gateway regent_config)
