#include "server/startup/start/start_state.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/random.h"
#include "server/base/runtime/secrets.h"
#include "server/startup/start/open_data.h"
#include "server/startup/start/watched_files.h"
#include "storage/disk/checked_file.h"

namespace regent::server {
namespace {

// A checked file (storage/disk/checked_file.h) in <data-dir>/fixtures. Its line is a hash of the issuer to which the key
// was last offered, the key, and the node's name.
constexpr char kKeyOfferFile[] = "key-offer";

// A repair onto the root disk has then also replaced a separate log. Only the member file outside the data directory says so.
bool HasSuccessorElsewhere(storage::Files& files, Settings settings, const storage::NodeFacts& owner) {
  if (settings.wal_dir.empty() || settings.member_file_dir.empty()) return false;
  settings.data_dir = settings.member_file_dir;
  const std::optional<MemberFile> file = ReadMemberFile(files, settings).value_or(std::nullopt);
  return file.has_value() && file->cluster_id == owner.identity.cluster_id && file->origin == owner.origin &&
         file->node_id != owner.identity.node_id;
}

}  // namespace

uint64_t StartState::new_incarnation() const { return Random(seed ^ 0x666f6c646572).Next() | 1; }

uint64_t StartState::incarnation() const {
  const std::optional<storage::NodeFacts>& owner = opened.folder->facts();
  return owner.has_value() && owner->incarnation != 0 ? owner->incarnation : new_incarnation();
}

absl::Status StartState::Problem() const {
  const auto with_advice = [](const absl::Status& problem) {
    return absl::DataLossError(std::string(problem.message()) +
                               ". If no other member has the data, regent recover continues with the store");
  };
  if (!found.problem.ok()) return found.has_lost_log ? with_advice(found.problem) : found.problem;
  if (facts.repair == Repair::kNeeded) return is_damage_in_log ? with_advice(damage) : damage;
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
      "To begin a new cluster, first delete " +
      MemberFilePaths(settings));
}

std::string StartState::Advice() const {
  if (facts.contents != Contents::kDamaged && facts.repair != Repair::kNeeded) return "";
  return ". If the others have no quorum, regent recover on each machine shows how far its data reaches" +
         (declined.empty() ? "" : ". " + declined);
}

absl::Status StartState::RestoreKey() const {
  if (facts.remembered != Remembered::kNothing && found.member_file.ok()) {
    REGENT_RETURN_IF_ERROR(host.key().Restore((*found.member_file)->private_key));
  }
  return host.key().Ensure();
}

absl::Status StartState::RenewKey() {
  if (!std::exchange(has_found_key, false) || found.owner.has_value()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(host.key().Remove());
  return host.key().Ensure();
}

absl::Status StartState::RenewKeyToJoin(const std::string& issuer) {
  const std::string folder = layout::In(data_dir, layout::kFixtures);
  const auto offer = [&] {
    return absl::BytesToHexString(HashSecret(issuer + host.key().Read() + settings.name)) + "\n";
  };
  if (storage::PeekCheckedFile(files, folder, kKeyOfferFile).value_or(std::nullopt) == offer()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(RenewKey());
  REGENT_RETURN_IF_ERROR(files.CreateFolder(folder));
  return storage::ReplaceCheckedFile(files, folder, kKeyOfferFile, offer());
}

absl::Status StartState::OpenData(const storage::NodeFacts& owner, const std::vector<api::Member>& first_members) {
  opened.facts = owner;
  opened.facts.incarnation = incarnation();
  const absl::Status status = server::OpenData(parts, first_members, seed, metrics, opened);
  if (absl::IsFailedPrecondition(status) && opened.log == nullptr && HasSuccessorElsewhere(files, settings, owner))
    return absl::DataLossError("this node was repaired while its data disk was away, and " +
                               std::string(status.message()));
  REGENT_RETURN_IF_ERROR(status);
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
