regent_library(regent_admin COLD DEPS regent_config regent_peer regent_front)
