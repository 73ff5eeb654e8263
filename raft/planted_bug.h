// Tests plant bugs to prove that they detect them. Every planted bug has the same form in the code, so that a reader can
// skip it:
//
//   if (PLANTED(node.mutants.vote_twice)) ...
//
// No flag, variable or request of the program `regent` switches a planted bug on. Packages and images are compiled
// without the option REGENT_PLANTED_BUGS, so the condition is never evaluated and the compiler removes the bug. With the
// option, the binary contains the text of each condition after "planted bug: ", so that a test can tell the two apart.
#pragma once

#include "raft/planted_bug_option.h"

#ifndef REGENT_PLANTED_BUGS
#define PLANTED(condition) (false && (condition))
#else
#define PLANTED(condition)                                                                           \
  ({                                                                                                 \
    [[maybe_unused]] static const char planted[] __attribute__((used)) = "planted bug: " #condition; \
    static_cast<bool>(condition);                                                                    \
  })
#endif
