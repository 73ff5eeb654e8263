// Redacts secrets from the settings and the log that `regent report` collects, because that diagnostic report is meant
// to leave the machine. Free-text settings and log fields pass only if they are on an allowlist, so a new one is hidden
// until it is added there. The names of stored keys count as secret, because some programs put tokens into them.
#pragma once

#include <string>
#include <string_view>
#include "server/base/config/settings.h"

namespace regent::server {

// Returns a line NAME=VALUE for each option that differs from its default. A secret value reads "(hidden)".
std::string FilterSettings(const Settings& settings);

// Accepts any text. Returns one redacted JSON line for each log line in the format json or console, and for each of
// systemd's notes on how the process has ended. All other lines are omitted, and a last line counts them. Quoted text
// within a message is hidden, because it is a user's input.
std::string FilterLog(std::string_view log);

// Hides join tokens, and the user names and passwords in URLs. If `text` is JSON, the result is valid JSON, too.
std::string HideCredentials(std::string text);

}  // namespace regent::server
