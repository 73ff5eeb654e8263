// Holds back the incomplete JSON object at the end of a text that arrives in portions. It looks at each byte once, and only
// follows braces and strings; json_scan.h validates the rest. Text outside of objects is passed on, to be refused there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace regent::server {

class JsonSplitter {
 public:
  // Returns the text that has become complete, which may have several objects or none.
  std::string Add(std::string_view bytes);
  // Returns the incomplete object, at the end of the text.
  std::string TakeRest() { return std::exchange(held_, {}); }
  size_t held_bytes() const { return held_.size(); }

 private:
  enum class Place : uint8_t { kOutsideString, kInString, kAfterBackslash };

  void Follow(char c);

  std::string held_;
  size_t depth_ = 0;
  Place place_ = Place::kOutsideString;
};

}  // namespace regent::server
