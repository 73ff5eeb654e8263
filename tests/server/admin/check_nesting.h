// A check of the HTML of the status page.
#pragma once

#include <regex>
#include <string>
#include <vector>

namespace regent::server {

// Every start tag has its end tag, in order.
inline std::string CheckNesting(const std::string& page) {
  static const std::regex kTag("<(/?)([a-z][a-z0-9]*)[^>]*>");
  std::vector<std::string> open;
  for (std::sregex_iterator tag(page.begin(), page.end(), kTag), end; tag != end; ++tag) {
    const std::string name = (*tag)[2];
    if (name == "meta" || name == "link") continue;
    if ((*tag)[1].length() == 0) {
      open.push_back(name);
    } else if (open.empty() || open.back() != name) {
      return "unexpected " + tag->str() + " at " + std::to_string(tag->position());
    } else {
      open.pop_back();
    }
  }
  return open.empty() ? "" : "not closed: " + open.back();
}

}  // namespace regent::server
