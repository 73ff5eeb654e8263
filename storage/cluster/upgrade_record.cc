#include "storage/cluster/upgrade_record.h"

#include <string_view>

#include "glog/logging.h"
#include "storage/cluster/admissions.h"

namespace regent::storage {
namespace {

constexpr std::string_view kUpgradeChoiceHash = "regent upgrade choice...........";
constexpr std::string_view kUpgradeProgressHash = "regent upgrade progress.........";
static_assert(kUpgradeChoiceHash.size() == kHashBytes && kUpgradeProgressHash.size() == kHashBytes);

constexpr int64_t kNeverExpires = int64_t{1} << 62;
constexpr int kUpgradeFormatShift = 54;
constexpr int kUpgradeSecondsShift = 32;
constexpr int64_t kUpgradeSecondsMax = (int64_t{1} << 22) - 1;

api::TokenCreateRequest UsedUpToken(std::string_view hash, uint8_t format, int64_t rest) {
  return {.secret_hash = std::string(hash),
          .expires = kNeverExpires | int64_t{format} << kUpgradeFormatShift | rest,
          .uses = 0};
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

api::TokenCreateRequest CommandToStore(const UpgradeChoice& choice) {
  return UsedUpToken(kUpgradeChoiceHash, choice.format, static_cast<int64_t>(choice.kind));
}

api::TokenCreateRequest CommandToStore(const UpgradeProgress& progress) {
  const int64_t seconds = progress.waited.count();
  CHECK(seconds >= 0 && seconds <= kUpgradeSecondsMax) << seconds;
  return UsedUpToken(kUpgradeProgressHash, progress.format, seconds << kUpgradeSecondsShift | progress.term);
}

}  // namespace regent::storage
