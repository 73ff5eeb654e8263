// Decides what may leave the machine in `regent report`. Settings and fields of the log pass only if they are on a list, so a
// new one is hidden until it is added there. Names of keys count as secret, because some programs store tokens in them.
#pragma once

#include <string>
#include <string_view>
#include "server/base/config/settings.h"

namespace regent::server {

// A line NAME=VALUE for each option that differs from its default.
std::string FilterSettings(const Settings& settings);

// Takes any text, and returns JSON lines for its log lines in the formats json and console, and for systemd's notes on how the
// process has ended. A last line counts all others. Quoted text within a message is a user's input, and is hidden.
std::string FilterLog(std::string_view log);

// Removes join tokens, and users and passwords from URLs. JSON stays valid.
std::string HideCredentials(std::string text);

}  // namespace regent::server
