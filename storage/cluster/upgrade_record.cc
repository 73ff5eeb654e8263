#include "storage/cluster/upgrade_record.h"

#include <string_view>

#include "glog/logging.h"
#include "storage/cluster/admissions.h"

namespace regent::storage {
namespace {

constexpr std::string_view kUpgradeChoiceHash = "regent upgrade choice...........";
constexpr std::string_view kUpgradeProgressHash = "regent upgrade progress.........";
static_assert(kUpgradeChoiceHash.size() == kHashBytes && kUpgradeProgressHash.size() == kHashBytes);

constexpr int kUpgradeFormatShift = 54;
constexpr int kUpgradeSecondsShift = 32;
constexpr int64_t kUpgradeSecondsMax = (int64_t{1} << 22) - 1;

api::TokenCreateRequest UsedUpToken(std::string_view hash, uint8_t format, int64_t rest, int64_t unix_seconds) {
  return {.secret_hash = std::string(hash),
          .expires = kNeverExpires | int64_t{format} << kUpgradeFormatShift | rest,
          .uses = 0,
          .unix_seconds = unix_seconds};
}

}  // namespace

UpgradeRecord UpgradeIn(const std::vector<api::Admission>& admissions) {
  UpgradeRecord record;
  for (const api::Admission& row : admissions) {
    const auto format = static_cast<uint8_t>(row.expires >> kUpgradeFormatShift);
    if (row.hash == kUpgradeChoiceHash) record.choice = {static_cast<UpgradeChoice::Kind>(row.expires), format};
    if (row.hash != kUpgradeProgressHash) continue;
    record.progress = {.format = format,
                       .waited = std::chrono::seconds(row.expires >> kUpgradeSecondsShift & kUpgradeSecondsMax),
                       .term = static_cast<uint32_t>(row.expires)};
  }
  return record;
}

api::TokenCreateRequest CommandToStore(const UpgradeChoice& choice, int64_t unix_seconds) {
  return UsedUpToken(kUpgradeChoiceHash, choice.format, static_cast<int64_t>(choice.kind), unix_seconds);
}

api::TokenCreateRequest CommandToStore(const UpgradeProgress& progress, int64_t unix_seconds) {
  const int64_t seconds = progress.waited.count();
  CHECK(seconds >= 0 && seconds <= kUpgradeSecondsMax) << seconds;
  return UsedUpToken(kUpgradeProgressHash, progress.format, seconds << kUpgradeSecondsShift | progress.term,
                     unix_seconds);
}

}  // namespace regent::storage
