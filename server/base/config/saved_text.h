// Reads text as editors, spreadsheets and password managers save it. All functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace regent::server {

// The lines of a text in UTF-8 or UTF-16, with any kind of line ending: in UTF-8, and trimmed. There is at least one.
std::vector<std::string> SavedLines(std::string_view bytes);

// Removes white space from both ends, also Unicode's invisible kinds.
std::string_view TrimBlanks(std::string_view text);

// Removes the quotes around a value, and a comment after it. There are no escapes.
std::string BareValue(std::string_view text);

// Only the letters and digits, in lower case, so that "Access key ID" equals "access_key_id".
std::string FoldedName(std::string_view name);

struct NamedValue {
  std::string name;   // folded
  std::string value;  // bare
};
// "name = value" or "name: value".
std::optional<NamedValue> SplitNamedValue(std::string_view line);

}  // namespace regent::server
