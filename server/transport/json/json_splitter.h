// Finds the ends of JSON objects in a stream that arrives in arbitrary portions, so that the JSON gateway parses only
// complete requests. The splitter holds back the incomplete object at the end, and passes on everything before it.
//
// It looks at each byte once, and tracks only braces and strings; json_scan.h validates the rest later. Text outside of
// objects is passed on, so that this validation refuses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace regent::server {

class JsonSplitter {
 public:
  // Adds the next portion. Returns the text that has become complete, which may contain several objects or none.
  std::string Add(std::string_view bytes);
  // Returns the incomplete object that was held back. Call it when the stream has ended.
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
