// Runs the model of the source for real_fence.py. Each input line is "KIND NUMBER". Each output line is
// "SUCCEEDED REVISION LEASES USERS FENCE...".
#include <iostream>
#include <string>

#include "tests/move/source_model.h"

int main() {
  regent::server::SourceModel source;
  std::string kind;
  for (uint32_t number = 0; std::cin >> kind >> number;) {
    bool succeeded = true;
    if (kind == "keys") succeeded = source.ChangeKeys();
    if (kind == "leases") succeeded = source.ChangeLeases();
    if (kind == "history") succeeded = source.TakesWrites();
    if (kind == "users") source.ChangeUsers();
    if (kind == "raise") source.Raise(number);
    if (kind == "lift") source.Lift(number);
    std::cout << succeeded << ' ' << source.contents.revision << ' ' << source.contents.leases << ' '
              << source.contents.users;
    for (const uint32_t fence : source.fences) std::cout << ' ' << fence;
    std::cout << '\n' << std::flush;
  }
}
