// Follows the processes of a site's machines, and checks that
//   * no node restarts itself again and again for the same reason, while its role and its data stay the same;
//   * no node that has no data gives up its member file and then fails to start.
#pragma once

#include <map>
#include <string>

#include "tests/sim/installation.h"
#include "tests/sim/truth.h"

namespace regent::sim {

class LifeChecker {
 public:
  explicit LifeChecker(Verdict& verdict) : verdict_(verdict) {}

  void OnStarted(Installation& machine, const server::NodeStorage& storage);
  void OnExit(Installation& machine, const server::Ending& ending);
  // A fault or an operator has changed the machine's disks.
  void OnChanged(Installation& machine);

 private:
  struct Life {
    std::string state;    // at the last start
    std::string restart;  // the state and the reason of the last one
    int repetitions = 0;
    bool needs_member_file = false;
  };

  Verdict& verdict_;
  std::map<const Installation*, Life> lives_;  // never iterated: its order differs between runs
};

}  // namespace regent::sim
