#include "server/features/move/large_values.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "server/admin/describe.h"
#include "server/features/move/direct_writers.h"
#include "storage/mvcc/versions.h"

namespace regent::server {
namespace {

constexpr char kLimitSettings[] = "secret/request-limit-";

// Kubernetes updates a value in a transaction that names the key three times: to compare, to put, and to read.
absl::Status ConsiderValue(std::string_view key, std::string_view encoded_rest, LargestValue& largest) {
  constexpr size_t kUpdateOverheadBytes = 256;  // for the encoding of that transaction and its caller in a log entry
  REGENT_ASSIGN_OR_RETURN(const api::KeyValueRest rest, api::DecodeKeyValueRest(encoded_rest));
  const uint64_t bytes = 3 * key.size() + rest.value.size() + kUpdateOverheadBytes;
  if (bytes <= largest.request_bytes) return absl::OkStatus();
  largest.key = key.substr(0, kShownKeyBytes);
  largest.request_bytes = bytes;
  return absl::OkStatus();
}

absl::StatusOr<LargestValue> SearchLiveValues(const MoveJob& job, const storage::View& view) {
  LargestValue largest{.revision = view.revision().value};
  const std::shared_ptr<const storage::Rows> rows = view.Freeze();
  storage::VersionCursor key(rows->Iterate(storage::VersionRowsEnd({"\0", 1}), storage::Scope::kAll),
                             storage::KeyPrefix(""), storage::Through(INT64_MAX));
  while (key.Next()) {
    if (job.is_ended()) return absl::CancelledError("the member stops");
    if (key.live()) REGENT_RETURN_IF_ERROR(ConsiderValue(key.key(), key.rest(), largest));
  }
  return largest;
}

absl::StatusOr<LargestValue> SearchLaterPuts(const storage::View& view, LargestValue largest) {
  constexpr size_t kEventsMax = 1000;
  const std::string_view all_keys("\0", 1);
  while (largest.revision < view.revision().value) {
    REGENT_ASSIGN_OR_RETURN(const storage::EventSlice slice,
                            view.EventsWithin(all_keys, all_keys, {largest.revision + 1}, /*previous=*/false,
                                              kEventsMax, {.no_delete = true}));
    largest.revision = slice.next.value - 1;
    if (slice.events == nullptr) continue;
    for (const storage::Event& event : slice.events->events)
      REGENT_RETURN_IF_ERROR(ConsiderValue(event.key, event.rest, largest));
  }
  return largest;
}

// nullopt: the member has published no limit.
std::optional<uint64_t> PublishedLimit(const storage::SettingMap& settings, uint64_t member) {
  const int64_t bytes = storage::NumberIn(settings, kLimitSettings + Hexadecimal(member));
  return bytes > 0 ? std::optional<uint64_t>(bytes) : std::nullopt;
}

// The names of the members whose limit is below `bytes`. The lack of a setting says nothing about a member that cannot
// publish one, as during an upgrade.
std::vector<std::string> MembersWithLess(uint64_t bytes, const ClusterStatus& cluster, const MoveContext& context,
                                         const storage::SettingMap& settings) {
  const auto self = std::ranges::find(cluster.members, cluster.member_id, &MemberStatus::id);
  const bool has_settings = self != cluster.members.end();
  std::vector<std::string> names;
  for (const MemberStatus& member : cluster.members) {
    const uint64_t usual = has_settings && member.version == self->version ? api::kMaxRequestBytesDefault : UINT64_MAX;
    const uint64_t limit = member.id == cluster.member_id ? context.max_request_bytes
                                                          : PublishedLimit(settings, member.id).value_or(usual);
    if (limit < bytes) names.push_back(NameOf(cluster, member.id));
  }
  return names;
}

}  // namespace

absl::StatusOr<LargestValue> FindLargestValue(const MoveJob& job, LargestValue known) {
  const std::shared_ptr<const storage::View> view = job.context().store.view();
  if (known.revision == 0) return SearchLiveValues(job, *view);
  absl::StatusOr<LargestValue> found = SearchLaterPuts(*view, std::move(known));
  return found.status() == api::ErrCompacted() ? SearchLiveValues(job, *view) : found;
}

absl::Status CheckRequestLimits(MoveJob& job, const LargestValue& largest) {
  const MoveContext& context = job.context();
  const std::shared_ptr<const storage::SettingMap> settings = context.limit_settings.Load();
  if (settings == nullptr) return absl::UnavailableError("this node is still starting: try again");
  const uint64_t bytes = largest.request_bytes;
  if (settings->empty() && bytes <= std::min<uint64_t>(context.max_request_bytes, api::kMaxRequestBytesDefault))
    return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const ClusterStatus cluster, job.ReadClusterStatus());
  const std::vector<std::string> names = MembersWithLess(bytes, cluster, context, *settings);
  if (names.empty()) return absl::OkStatus();
  const std::string advice = bytes > api::kMaxRequestBytesMax
                                 ? "No limit is that high, so delete or shrink the value"
                                 : absl::StrCat("Restart all nodes, also spares, with --max-request-bytes=", bytes,
                                                " or more, or delete or shrink the value");
  return absl::FailedPreconditionError(
      absl::StrCat("clients could not update the largest value, ", largest.key, ", because that needs requests of ",
                   bytes, " bytes, which exceed the --max-request-bytes of ", ListText(names, "and"), ". ", advice));
}

std::optional<api::SettingRequest> FindLimitSetting(const MoveContext& context) {
  const std::shared_ptr<const storage::SettingMap> settings = context.limit_settings.Load();
  if (settings == nullptr) return std::nullopt;
  const uint64_t self = context.node.CurrentHeader().member_id;
  const bool is_needed =
      context.state().phase != storage::MovePhase::kNone && context.max_request_bytes != api::kMaxRequestBytesDefault;
  const uint64_t wanted = is_needed ? context.max_request_bytes : 0;
  if (PublishedLimit(*settings, self).value_or(0) == wanted) return std::nullopt;
  return api::SettingRequest{kLimitSettings + Hexadecimal(self), wanted == 0 ? "" : std::to_string(wanted)};
}

storage::SettingMap LimitSettingsIn(storage::SettingMap settings) {
  std::erase_if(settings, [](const auto& setting) { return !setting.first.starts_with(kLimitSettings); });
  return settings;
}

}  // namespace regent::server
