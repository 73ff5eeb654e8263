// Problems that an inspection found. Each is printed on the standard error at once and counts towards the exit code if
// it is damage.
#pragma once

#include <string>
#include <vector>

namespace regent::server {

class Findings {
 public:
  void Damage(const std::string& what);
  void Note(const std::string& what);

  const std::vector<std::string>& damage() const { return damage_; }

 private:
  std::vector<std::string> damage_;
};

}  // namespace regent::server
