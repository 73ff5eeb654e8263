// A cluster that reports the status that the test gives it, and records changes. `on_change` lets the status follow them.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/healing/health/backup_control.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

class FakeControl final : public ClusterControl {
 public:
  explicit FakeControl(ClusterStatus initial = {}) : status(std::move(initial)) {}

  ClusterStatus status;
  absl::Status outcome;              // of all changes
  std::vector<std::string> changes;  // "drained/1002=on", "remove 1002"
  int reads = 0;
  std::function<void()> on_change = [] {};
  std::function<void()> on_read = [] {};

  void ReadStatus(absl::AnyInvocable<void(ClusterStatus)> done) override {
    ++reads;
    on_read();
    done(status);
  }
  void ChangeSetting(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) override {
    Record(setting.name + "=" + setting.value, std::move(done));
  }
  void ChooseUpgrade(storage::UpgradeChoice::Kind choice, absl::AnyInvocable<void(absl::Status)> done) override {
    Record("upgrade " + std::to_string(static_cast<int>(choice)), std::move(done));
  }
  void RemoveMember(uint64_t id, absl::AnyInvocable<void(absl::Status)> done) override {
    Record("remove " + std::to_string(id - 0x1000), std::move(done));
  }
  void IssueToken(TokenTerms terms, absl::AnyInvocable<void(absl::StatusOr<IssuedToken>)> done) override {
    changes.push_back("token " + std::to_string(terms.ttl.count()) + " " + std::to_string(terms.uses));
    if (!outcome.ok()) return done(outcome);
    done(IssuedToken{.address = "10.0.0.1:2380",
                     .issuer_key = std::string(32, 'k'),
                     .secret = std::string(16, 's'),
                     .expires = 1'766'400'000});
  }
  void RevokeTokens(absl::AnyInvocable<void(absl::Status)> done) override { Record("revoke", std::move(done)); }

 private:
  void Record(std::string change, absl::AnyInvocable<void(absl::Status)> done) {
    changes.push_back(std::move(change));
    if (outcome.ok()) on_change();
    done(outcome);
  }
};

// Reports the status that the test gives it. A backup succeeds if the status has no failure.
class FakeBackups final : public BackupControl {
 public:
  BackupStatus current;

  BackupStatus status() const override { return current; }
  void Make(absl::AnyInvocable<void(absl::StatusOr<MadeBackup>)> done) override {
    if (!current.failure.empty()) return done(absl::ResourceExhaustedError(current.failure));
    done(MadeBackup{.summary = current.backups.back(), .copied_bytes = 2048, .took = std::chrono::seconds(45)});
  }
};

}  // namespace regent::server
