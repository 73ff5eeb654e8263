#include "tests/sim/life_checker.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace regent::sim {
namespace {

constexpr int kRepetitionsMax = 2;

bool Has(Installation& machine, const std::string& folder, const char* name) {
  return machine.disks().Exists(layout::In(folder, name)).value_or(false);
}

bool HasMemberFile(Installation& machine) {
  return Has(machine, kDataDir, layout::kMemberFiles[0]) || Has(machine, kMemberFileDir, layout::kMemberFiles[1]);
}

}  // namespace

void LifeChecker::OnChanged(Installation& machine) {
  Life& life = lives_[&machine];
  life.needs_member_file = HasMemberFile(machine);
  life.restart.clear();
}

void LifeChecker::OnStarted(Installation& machine, const server::NodeStorage& storage) {
  Life& life = lives_[&machine];
  life.needs_member_file = HasMemberFile(machine);
  life.state = storage.is_spare ? absl::StrCat("spare ", storage.member_file->node_id)
                                : absl::StrCat(storage.facts.identity.node_id, " ", storage.folder->store_generation());
}

void LifeChecker::OnExit(Installation& machine, const server::Ending& ending) {
  Life& life = lives_[&machine];
  const bool has_data = Has(machine, layout::MemberFolder(kDataDir), layout::kIdentity);
  if (has_data || HasMemberFile(machine)) {
    life.needs_member_file = HasMemberFile(machine);
  } else if (life.needs_member_file && ending.reason.starts_with("failed to start")) {
    verdict_.Broken(machine.name() + " has deleted its member file, and has " + ending.reason);
  }
  if (ending.kind == server::Ending::Kind::kLeave) return;  // no start follows
  const bool has_message = !std::holds_alternative<std::monostate>(ending.message);
  const bool is_ordered = std::holds_alternative<server::RecoveryRequested>(ending.message);
  if (is_ordered || (ending.kind != server::Ending::Kind::kRestart && !has_message)) return;
  const std::string restart = life.state + ending.reason;
  life.repetitions = std::exchange(life.restart, restart) == restart ? life.repetitions + 1 : 0;
  if (life.repetitions >= kRepetitionsMax)
    verdict_.Broken(machine.name() + " restarts again and again without progress: " + ending.reason);
}

}  // namespace regent::sim
