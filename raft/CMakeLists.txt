regent_library(regent_raft)

# The option is in a header instead of a flag, so the compiler cache shares all other libraries between builds with and without it.
file(CONFIGURE OUTPUT planted_bug_option.h CONTENT "#cmakedefine REGENT_PLANTED_BUGS\n")
