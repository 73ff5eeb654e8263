#include "server/members/own_settings.h"

#include <string>
#include <utility>

#include "glog/logging.h"
#include "server/members/find_member.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

constexpr Duration kSettingRetry = std::chrono::seconds(1);
constexpr uint8_t kSettingsFormat = 2;  // the command format of settings

}  // namespace

std::optional<api::SettingRequest> FindBackupSetting(const storage::SettingMap& settings, BackupFlag flag) {
  const std::string own = storage::MemberSetting(storage::kBackupDirSettings, flag.node);
  if (settings.contains(own) != flag.is_given)
    return api::SettingRequest{.name = own, .value = flag.is_given ? "on" : ""};
  const std::string expect(storage::kExpectBackupsSetting);
  const auto found = settings.find(expect);
  if (!flag.is_given || (found != settings.end() && (found->second == "on" || flag.is_of_spare))) return std::nullopt;
  return api::SettingRequest{.name = expect, .value = "on"};
}

void OwnSettings::Tick() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (proposals_ > 0 || now < next_ || replica_.stopping.load() || !replica_.ready.load()) return;
  if (replica_.applier.command_format() < kSettingsFormat) return;
  std::optional<api::SettingRequest> missing = FindMissing();
  if (!missing.has_value()) return;
  next_ = now + kSettingRetry;
  const std::string name = missing->name;
  Change(*std::move(missing), [name](const absl::Status& status) {
    LOG_IF(WARNING, !status.ok()) << "failed to change the setting " << name << ", retrying: " << status;
  });
}

void OwnSettings::Change(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) {
  ++proposals_;
  proposer_.ProposeOwn(std::move(setting), 0, [this, done = std::move(done)](absl::Status status) mutable {
    --proposals_;
    done(std::move(status));
  });
}

std::optional<api::SettingRequest> OwnSettings::FindMissing() const {
  const NodeOptions& options = replica_.options;
  const auto settings = directory_.settings();
  const auto members = directory_.current();
  const std::string healing(storage::kHealingSetting);
  if (options.self_healing && leads_() && !settings->contains(healing)) {
    const std::string standbys(storage::kStandbysSetting);
    const bool is_new = replica_.driver.configuration().learners.empty() && !settings->contains(standbys);
    if (is_new && !options.standbys_at_start.empty() && replica_.applier.command_format() >= storage::kSparesFormat) {
      return api::SettingRequest{.name = standbys, .value = options.standbys_at_start};
    }
    return api::SettingRequest{.name = healing, .value = "on"};
  }
  if (FindMember(*members, options.member_id) == nullptr) return std::nullopt;
  if (replica_.applier.command_format() >= storage::kBackupsFormat) {
    const BackupFlag flag{.node = options.member_id, .is_given = options.makes_backups};
    if (std::optional<api::SettingRequest> missing = FindBackupSetting(*settings, flag)) return missing;
  }
  if (options.zone.empty()) return std::nullopt;
  const std::string zone = storage::MemberSetting(storage::kOwnZoneSettings, options.member_id);
  const auto found = settings->find(zone);
  if (found != settings->end() && found->second == options.zone) return std::nullopt;
  return api::SettingRequest{.name = zone, .value = options.zone};
}

}  // namespace regent::server
