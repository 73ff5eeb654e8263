#include "server/healing/controller/own_settings.h"

#include <string>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "server/core/membership/find_member.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

constexpr Duration kSettingRetry = std::chrono::seconds(1);

}  // namespace

std::optional<api::SettingRequest> FindBackupSetting(const storage::ClusterSettings& settings, BackupFlag flag) {
  if (settings.Of(flag.node).has_backup_dir != flag.is_given) {
    return api::SettingRequest{.name = storage::MemberSetting(storage::kBackupDirSettings, flag.node),
                               .value = flag.is_given ? "on" : ""};
  }
  const std::optional<bool> expects = settings.expects_backups;
  if (!flag.is_given || (expects.has_value() && (*expects || flag.is_of_spare))) return std::nullopt;
  return api::SettingRequest{.name = std::string(storage::kExpectBackupsSetting), .value = "on"};
}

void OwnSettings::Tick() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (proposals_ > 0 || now < next_ || replica_.stopping.load() || !replica_.ready.load()) return;
  std::optional<api::SettingRequest> missing = FindMissing();
  if (!missing.has_value()) {
    if (replica_.options.first_settings.empty() || !leadership_.leads()) return;
    const std::shared_ptr<const ClusterView> cluster = directory_.view();
    const bool is_new = cluster->members.size() == 1 && cluster->settings.cluster_file.hash.empty();
    if (is_new) ProposeFirstSettings(0);
    return;
  }
  next_ = now + kSettingRetry;
  const std::string name = missing->name;
  Propose(*std::move(missing), [this, name](const absl::Status& status) {
    LOG_IF(WARNING, !status.ok()) << "failed to change the setting " << name << ", retrying: " << status;
    if (!status.ok() || (name != storage::kStandbysSetting && name != storage::kEventGuardSetting)) return;
    next_ = {};  // healing follows at once, so that a new cluster does not report it as off
    Tick();
  });
}

void OwnSettings::ProposeFirstSettings(size_t from) {
  if (from == replica_.options.first_settings.size()) return;
  next_ = replica_.seams.raft_loop.Now() + kSettingRetry;
  Propose(replica_.options.first_settings[from], [this, from](const absl::Status& status) {
    LOG_IF(WARNING, !status.ok()) << "failed to store the settings of the cluster file, retrying: " << status;
    if (status.ok()) ProposeFirstSettings(from + 1);
  });
}

void OwnSettings::Change(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) {
  if (const absl::Status valid = storage::CheckSetting(setting); !valid.ok()) return done(valid);
  replica_.seams.raft_loop.Post([this, setting = std::move(setting), done = std::move(done)]() mutable {
    if (replica_.stopping.load()) return done(api::ErrStopped());
    Propose(std::move(setting), std::move(done));
  });
}

void OwnSettings::Propose(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) {
  ++proposals_;
  proposer_.ProposeOwn(std::move(setting), 0, [this, done = std::move(done)](absl::Status status) mutable {
    --proposals_;
    done(std::move(status));
  });
}

std::optional<api::SettingRequest> OwnSettings::FindMissing() const {
  const NodeOptions& options = replica_.options;
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  const storage::ClusterSettings& settings = cluster->settings;
  if (options.self_healing && leadership_.leads() && !settings.healing.has_value()) {
    const bool is_new = replica_.driver.configuration().learners.empty() && !settings.standbys.has_value();
    if (is_new && !options.standbys_at_start.empty()) {
      return api::SettingRequest{.name = std::string(storage::kStandbysSetting), .value = options.standbys_at_start};
    }
    if (options.event_guard_at_start && !settings.event_guard.has_value()) {
      return api::SettingRequest{.name = std::string(storage::kEventGuardSetting), .value = "on"};
    }
    return api::SettingRequest{.name = std::string(storage::kHealingSetting), .value = "on"};
  }
  if (FindMember(cluster->members, options.member_id) == nullptr) return std::nullopt;
  const BackupFlag flag{.node = options.member_id, .is_given = options.makes_backups};
  if (std::optional<api::SettingRequest> missing = FindBackupSetting(settings, flag)) return missing;
  if (options.zone.empty() || settings.Of(options.member_id).own_zone == options.zone) return std::nullopt;
  return api::SettingRequest{.name = storage::MemberSetting(storage::kOwnZoneSettings, options.member_id),
                             .value = options.zone};
}

}  // namespace regent::server
