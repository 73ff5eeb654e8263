# The unit tests of server/, in the same folders as the code. The headers here are fixtures that several layers share.
add_subdirectory(base)
add_subdirectory(transport)
add_subdirectory(core)
add_subdirectory(healing)
add_subdirectory(admin)
add_subdirectory(startup)
add_subdirectory(features)
add_subdirectory(cli)
