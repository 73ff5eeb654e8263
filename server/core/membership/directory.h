// The members of the cluster as this member knows them.
//
// Three lists differ for a while after a change:
//   * `view()->members`: the members that are applied here. Clients see them.
//   * the members to connect to (NodeOptions::on_members): also those that only the log names. Without a connection to
//     them, the entry that adds them may never be committed.
//   * `ForJoiners`: the list for a new member, which uses it as its configuration until it has a log.
//
// The view (cluster_view.h) has the rest of the cluster's own state, too. It is published before the applied index, so a
// reader that takes the index first gets a view that covers it. Only the alarms may follow a moment after the index.
//
// The directory also publishes this member's own name, client URLs, incarnation and key, when the cluster has others.
//
// Owner: the raft loop, except for OnApplied and OnAlarms. The const functions may be called from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "server/base/runtime/mutex.h"
#include "server/core/membership/bootstrap.h"
#include "server/core/membership/cluster_view.h"
#include "server/core/replica/proposer.h"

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
  // Call it on the apply loop after changes of the stored alarms.
  void OnAlarms();
  void OnConfigurationAppended(const raft::Entry& entry);
  // Publishes what the cluster does not know yet. Call it when this member is ready for clients. `tried` runs when the
  // first attempt has ended, so that the first client finds this member's URLs, as on etcd.
  void Publish(Loop::Task tried);

  // Never null. Before this member's admission, no key has an owner, because removed nodes are still listed.
  std::shared_ptr<const ClusterView> view() const;
  std::vector<api::Member> ForJoiners() const;
  // Facts about this member. They take no lock, because calls of clients need them.
  Standing standing() const { return standing_.load(); }
  bool is_learner() const { return is_learner_.load(); }                                // as applied here
  int64_t quota_bytes() const { return quota_bytes_.load(std::memory_order_relaxed); }  // storage::QuotaOf

 private:
  void SetView(ClusterView view);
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
  std::shared_ptr<const ClusterView> view_ ABSL_GUARDED_BY(mutex_) = std::make_shared<const ClusterView>();
  std::vector<api::Member> for_joiners_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
