// Finds the command or the flag that a user has probably meant, for "Did you mean …?".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

// The name of the command that is closest to `word`; empty if none is close. A name is close if it begins with `word`,
// or differs by up to two added, missing, wrong or swapped letters (one in a short word). The last word of a command
// such as "archive undo" counts, too, if it differs by at most one letter. Case is ignored.
std::string_view SuggestCommand(std::string_view word, const std::vector<SubCommand>& commands);

// "; did you mean --NAME?" for the closest of the flags that `help` names, by the same rule; empty if none is close.
// `name` has no dashes in front, and no value.
std::string SuggestFlag(std::string_view name, std::string_view help);

}  // namespace regent::server
