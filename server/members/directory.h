// The members of the cluster as this member knows them.
//
// Three lists differ for a while after a change:
//   * `current`: the members that are applied here. Clients see them.
//   * the members to connect to (NodeOptions::on_members): also those that only the log names. Without a connection to
//     them, the entry that adds them may never be committed.
//   * `ForJoiners`: the list for a new member, which uses it as its configuration until it has a log.
//
// Beside the members, the directory holds what the controller (controller.h) needs: its settings and the last changes of
// voters, as applied here, the spares, the active alarms, and who may join the cluster.
//
// The directory also publishes this member's own name, client URLs, incarnation and key, when the cluster has others.
//
// Owner: the raft loop, except for OnApplied and OnAlarms. The functions that return members may be called from any
// thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/members/bootstrap.h"
#include "server/replica/known_history.h"
#include "server/replica/proposer.h"
#include "server/runtime/mutex.h"
#include "storage/cluster/healing_records.h"

namespace regent::server {

class Directory {
 public:
  // How far the applied state has come in this member's own history.
  enum class Standing : uint8_t {
    kBeforeAdmission,
    kAdmitted,
    kPublished,  // this data directory has introduced itself, so the state is newer than its first start
  };

  // `named`: as NodeStart::named. `on_changed` runs after every change, when the transport knows it.
  Directory(Replica& replica, Proposer& proposer, std::vector<NamedMember> named, std::function<void()> on_changed);

  // Call it on the apply loop after changes of the stored members, and once before the loops run.
  void OnApplied();
  // The same after changes of the stored alarms.
  void OnAlarms();
  void OnConfigurationAppended(const raft::Entry& entry);
  // Publishes what the cluster does not know yet. Call it when this member is ready for clients. `tried` runs when the
  // first attempt has ended, so that the first client finds this member's URLs, as on etcd.
  void Publish(Loop::Task tried);

  std::shared_ptr<const std::vector<api::Member>> current() const;
  std::vector<api::Member> ForJoiners() const;
  bool WasRemoved(uint64_t member) const;
  bool IsRetired(uint64_t member) const;  // it was removed, and may join again with its key
  Standing standing() const { return standing_.load(); }
  // The member or the spare that has this key (api::Member::key). 0: none, or this member is before its admission, where
  // removed nodes are still listed.
  uint64_t OwnerOf(std::string_view key) const;
  // If `regent recover` removed the member: the last entry of the member that continued the cluster.
  std::optional<raft::LogEnd> ContinuedWithout(uint64_t member) const;
  std::shared_ptr<const std::map<std::string, std::string>> settings() const;    // storage/cluster/cluster_rows.h
  std::shared_ptr<const std::vector<api::VotersRequest>> voter_changes() const;  // newest first
  std::shared_ptr<const std::vector<storage::Spare>> spares() const;
  std::shared_ptr<const KnownHistory> history() const;
  std::shared_ptr<const std::vector<api::Admission>> admissions() const;                // who may join
  std::shared_ptr<const std::vector<api::AlarmMember>> alarms() const;                  // ascending
  bool is_learner() const { return is_learner_.load(); }                                // this member, as applied here
  int64_t quota_bytes() const { return quota_bytes_.load(std::memory_order_relaxed); }  // storage::QuotaOf

 private:
  void Announce();
  void Publish();

  Replica& replica_;
  Proposer& proposer_;
  const std::function<void()> on_changed_;
  std::vector<NamedMember> named_;  // in the log, perhaps not applied yet
  const bool expects_members_;      // the log or the cluster named members at the start
  bool may_publish_ = false;
  bool publishing_ = false;
  Loop::Task tried_;
  std::atomic<Standing> standing_{Standing::kBeforeAdmission};
  std::atomic<bool> is_learner_{false};
  std::atomic<int64_t> quota_bytes_;
  mutable Mutex mutex_;
  std::shared_ptr<const std::vector<api::Member>> current_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const std::map<std::string, std::string>> settings_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const std::vector<api::VotersRequest>> voter_changes_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const std::vector<api::Admission>> admissions_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const std::vector<api::AlarmMember>> alarms_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const std::vector<storage::Spare>> spares_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const KnownHistory> history_ ABSL_GUARDED_BY(mutex_) = std::make_shared<const KnownHistory>();
  std::map<std::string, uint64_t, std::less<>> owners_ ABSL_GUARDED_BY(mutex_);  // by key
  std::set<uint64_t> removed_ ABSL_GUARDED_BY(mutex_);
  std::vector<api::Member> for_joiners_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
