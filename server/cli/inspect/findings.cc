#include "server/cli/inspect/findings.h"

#include <iostream>

#include "server/base/runtime/printable.h"

namespace regent::server {

void Findings::Damage(const std::string& what) {
  std::cerr << "damage: " << Printable(what) << "\n";
  damage_.push_back(what);
}

void Findings::Note(const std::string& what) { std::cerr << "note: " << Printable(what) << "\n"; }

}  // namespace regent::server
