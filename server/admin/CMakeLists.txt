regent_library(regent_admin COLD DEPS regent_bucket regent_peer regent_http)
