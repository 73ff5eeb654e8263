#include "server/start/start_state.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/runtime/random.h"
#include "server/start/open_data.h"
#include "server/start/watched_files.h"

namespace regent::server {

uint64_t StartState::new_incarnation() const { return Random(seed ^ 0x666f6c646572).Next() | 1; }

uint64_t StartState::incarnation() const {
  const std::optional<storage::NodeFacts>& owner = opened.folder->facts();
  return owner.has_value() && owner->incarnation != 0 ? owner->incarnation : new_incarnation();
}

absl::Status StartState::Problem() const {
  if (!found.problem.ok()) return found.problem;
  if (facts.repair == Repair::kNeeded) return damage;
  if (found.damage.has_value()) {
    const std::string prefix = "the store is damaged: ";
    return absl::DataLossError(found.damage->what.starts_with(prefix) ? found.damage->what
                                                                      : prefix + found.damage->what);
  }
  const std::string cause = found.member_file.ok()
                                ? "the data of this node is gone"
                                : absl::StrCat("this node has no data, and its member file is unreadable (",
                                               found.member_file.status().message(), ")");
  return absl::FailedPreconditionError(
      cause +
      ". It does not begin a new cluster by itself: mount its disk, restore a backup, or use regent join. "
      "To begin a new cluster, run regent init, or delete " +
      MemberFilePaths(settings));
}

std::string StartState::Advice() const {
  if (facts.contents == Contents::kDamaged || facts.repair == Repair::kNeeded)
    return ". If no member can run, regent recover on each machine shows whether its store can continue the cluster";
  if (facts.contents != Contents::kNothing || facts.remembered == Remembered::kNothing || found.is_spare) return "";
  return ". If the data is on a disk that is not mounted yet, mount it: the node then continues by itself";
}

absl::Status StartState::RestoreKey() const {
  if (facts.remembered != Remembered::kNothing && found.member_file.ok()) {
    REGENT_RETURN_IF_ERROR(host.key().Restore((*found.member_file)->private_key));
  }
  return host.key().Ensure();
}

absl::Status StartState::OpenData(const storage::NodeFacts& owner, const std::vector<api::Member>& first_members) {
  opened.facts = owner;
  opened.facts.incarnation = incarnation();
  REGENT_RETURN_IF_ERROR(server::OpenData(parts, first_members, seed, metrics, opened));
  facts.stage = opened.recovered.last_index == raft::Index{} ? Stage::kLogIsEmpty : Stage::kLogHasEntries;
  return absl::OkStatus();
}

void StartState::CloseData() {
  opened.state_machine = nullptr;
  opened.snapshots = nullptr;
  opened.log = nullptr;
  opened.recovered = {};
  facts.stage = std::min(facts.stage, Stage::kPrepared);
}

void StartState::Unlock() {
  CloseData();
  if (parts.watched != nullptr) parts.watched->ReleaseMemberFolder();
  opened.folder = nullptr;
  facts = {};
}

}  // namespace regent::server
