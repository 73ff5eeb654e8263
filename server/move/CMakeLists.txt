regent_library(regent_move)
