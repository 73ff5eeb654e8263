#include "server/transport/json/json_splitter.h"

namespace regent::server {

std::string JsonSplitter::Add(std::string_view bytes) {
  size_t complete_bytes = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    Follow(bytes[i]);
    if (depth_ == 0) complete_bytes = i + 1;
  }
  if (complete_bytes == 0) {
    held_.append(bytes);
    return "";
  }
  held_.append(bytes.substr(0, complete_bytes));
  return std::exchange(held_, std::string(bytes.substr(complete_bytes)));
}

void JsonSplitter::Follow(char c) {
  switch (place_) {
    case Place::kOutsideString:
      if (c == '{') ++depth_;
      if (c == '}' && depth_ > 0) --depth_;
      if (c == '"' && depth_ > 0) place_ = Place::kInString;
      return;
    case Place::kInString:
      if (c == '"') place_ = Place::kOutsideString;
      if (c == '\\') place_ = Place::kAfterBackslash;
      return;
    case Place::kAfterBackslash:
      place_ = Place::kInString;
      return;
  }
}

}  // namespace regent::server
