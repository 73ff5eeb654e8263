// Tolerant parsing of small text files, such as credentials, that have passed through an editor, a spreadsheet or a
// password manager. These programs may change the encoding, the line endings and the quotes, and add invisible
// characters. All functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace regent::server {

// Converts a text in UTF-16 to UTF-8, and returns any other text unchanged. A byte order mark stays.
std::string AsUtf8(std::string_view bytes);

// Splits a text in UTF-8 or UTF-16, with any kind of line ending, into trimmed lines in UTF-8. Returns at least one
// line.
std::vector<std::string> SavedLines(std::string_view bytes);

// Removes white space from both ends, also Unicode's invisible kinds.
std::string_view TrimBlanks(std::string_view text);

// Removes the quotes around a value, and a comment after it. There are no escapes.
std::string BareValue(std::string_view text);

// Returns only the letters and digits of `name`, in lower case, so that "Access key ID" equals "access_key_id".
std::string FoldedName(std::string_view name);

struct NamedValue {
  std::string name;   // as from FoldedName
  std::string value;  // as from BareValue
};
// Splits "name = value" or "name: value". Returns nullopt if the line has neither separator.
std::optional<NamedValue> SplitNamedValue(std::string_view line);

}  // namespace regent::server
