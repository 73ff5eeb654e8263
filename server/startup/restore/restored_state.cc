#include "server/startup/restore/restored_state.h"

#include <algorithm>
#include <format>
#include <string>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/time_text.h"
#include "server/core/membership/bootstrap.h"
#include "storage/cluster/archived_settings.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/clock_revision.h"

namespace regent::server {
namespace {

// A source is ahead of its own time after a large --bump-revision, or after a jump with a wrong clock. It keeps that lead, so
// that a later restore of it still begins above an earlier one.
absl::StatusOr<int64_t> RevisionByClock(const RevisionFacts& facts) {
  constexpr double kClockErrorMax = 60;
  const auto then = static_cast<double>(facts.time);
  const bool is_ahead = then > storage::kFirstClockSecond && facts.highest > storage::ClockRevision(then + 1);
  const int64_t lead = is_ahead ? facts.highest - storage::ClockRevision(then) : 0;
  const int64_t revision = storage::ClockRevision(facts.now) + lead;
  const bool is_before_source = facts.now + kClockErrorMax < then;
  if (!is_before_source && revision > facts.highest) return revision;
  std::string evidence = std::format("too early for the source's revision {}", facts.highest);
  if (facts.now <= storage::kFirstClockSecond) evidence = "before this program was written";
  if (is_before_source) evidence = "before the source was written, at " + TimeText(facts.time);
  return absl::FailedPreconditionError(std::format(
      "the clock shows {}, which is {}. The new revision is derived from the time, and would repeat earlier ones. Set "
      "the "
      "clock, and run the command again. If the clock is right, choose the revision yourself, with regent restore "
      "--keep-revisions --bump-revision {} --mark-compacted",
      TimeText(static_cast<int64_t>(facts.now)), evidence, kRevisionsSkipped));
}

absl::Status AskForChoice(const RevisionFacts& facts) {
  const int64_t safe = std::max(RevisionByClock(facts).value_or(0) - facts.highest, kRevisionsSkipped);
  return absl::FailedPreconditionError(std::format(
      "this is Kubernetes' data. If the cluster has had later writes, its revisions would repeat, and API servers and "
      "controllers would keep outdated caches. To prevent that, restore every member with --bump-revision {} "
      "--mark-compacted. Use this very number on all members, although they would print other ones. If nothing was "
      "written after the source was saved, --keep-revisions on every member is safe, "
      "too",
      safe));
}

storage::KnownClusterFile RestoredClusterFile(const FormerCluster& former) {
  const storage::KnownClusterFile restored = storage::DecodeSettings(former.settings).cluster_file;
  storage::KnownClusterFile file = restored;
  bool is_trusted = false;
  if (former.newest.has_value()) {
    const storage::ClusterSettings newest = storage::DecodeSettings(former.newest->settings);
    const bool was_stopped = std::ranges::contains(newest.timelines, former.newest->timeline);
    // A thief may have made the cluster accept another file after the restored moment.
    is_trusted = !was_stopped && newest.cluster_file == restored;
    if (!newest.cluster_file.hash.empty()) file = newest.cluster_file;
  }
  if (file.is_valid() && !is_trusted) file.is_revoked = file.is_unconfirmed = true;
  return file;
}

}  // namespace

absl::StatusOr<int64_t> ChooseRestoredRevision(const RevisionFacts& facts, const RevisionFlags& flags) {
  if (flags.bump > storage::kRevisionMax - 2 * kRevisionsSkipped - facts.highest)
    return absl::InvalidArgumentError("--bump-revision is too large");
  const int64_t bumped = flags.bump > 0 ? facts.highest + flags.bump : 0;
  if (flags.keeps) return bumped;
  if (facts.members == 1) {
    REGENT_ASSIGN_OR_RETURN(const int64_t by_clock, RevisionByClock(facts));
    return std::max(by_clock, bumped);
  }
  if (facts.holds_kubernetes && flags.bump == 0) return AskForChoice(facts);
  if (!facts.is_archive) return bumped;
  // The archive may grow between the members' restores. They still agree, unless it crosses a multiple of a billion.
  return (std::max(bumped, facts.highest + kRevisionsSkipped) / kRevisionsSkipped + 1) * kRevisionsSkipped;
}

storage::SettingMap RestoredSettings(const FormerCluster& former, RestorePurpose purpose) {
  storage::SettingMap settings = former.settings;
  settings.erase(storage::kMembersSetting);
  if (const storage::KnownClusterFile file = RestoredClusterFile(former); !file.hash.empty())
    settings[api::kClusterFileSetting] = storage::ClusterFileSetting(file).value;
  if (former.timeline != 0) {
    settings[storage::kExpectArchiveSetting] = "on";
    settings[storage::kTimelinesSetting] =
        storage::TimelinesSetting(storage::DecodeSettings(former.settings).timelines, former.timeline).value;
  }
  if (purpose == RestorePurpose::kRehearsal) {
    for (const char* name : {storage::kExpectArchiveSetting, storage::kExpectWitnessSetting, storage::kTimelinesSetting,
                             storage::kFleetSetting, api::kClusterFileSetting})
      settings.erase(name);
  }
  return settings;
}

}  // namespace regent::server
