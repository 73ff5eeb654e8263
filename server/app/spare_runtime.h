// A spare from the end of its start to the end of its process, without its clients. The server and the simulation both run it.
//
// It keeps the member file up to date, deletes the data of its time as a member when the cluster has enough copies, and reports
// when it is called or removed (server/app/role_rules.h). If no member accepts it, it asks as a node that joins would. If none
// serves it, it also tries the addresses that they announce.
//
// Owner: the loop in Parts, which waits for the disk. Stop that, and drain the host's questions, before this is destroyed.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/app/spare_port.h"
#include "server/base/runtime/mutex.h"
#include "server/startup/start/ending.h"
#include "server/startup/start/join_client.h"
#include "server/startup/start/node_storage.h"
#include "server/transport/forward/member_links.h"
#include "server/transport/peer/announcements.h"

namespace regent::server {

// Also for a node that is still copying the data. `process` must be random. `measure` returns the machine's memory and load.
// The result refers to `storage`. REQUIRES: that has a member file.
MemberLinks::Options MakeLinkOptions(const Settings& settings, const NodeStorage& storage, uint64_t process,
                                     std::function<Capacity()> measure);

class SpareRuntime {
 public:
  // Everything that is passed by reference must outlive the object.
  struct Parts {
    const Settings& settings;
    const NodeStorage& storage;
    Lifetime& lifetime;
    Loop& loop;
    Metrics& metrics;
    NodeMutants mutants = {};
  };
  struct Events {
    std::function<void()> on_serving;             // once
    std::function<void()> on_waiting_for_quorum;  // repeatedly, until then
  };

  SpareRuntime(const Parts& parts, Events events);

  // Both run on any thread. Binds `listen`, and starts the links.
  void Start(MemberLinks& links, MemberLinks::Options options, std::vector<PeerUrl> listen);
  // Closes the peer port. Nothing is reported or written afterwards.
  void Stop();

 private:
  MemberLinks::Options Connect(MemberLinks::Options options);
  void OnAnswer(const SpareAnswer& answer);
  void Watch();
  void FindOwnUrls(const std::vector<ListedMember>& members);
  void TryAddresses(const Announcements::Hosts& hosts);
  void AskCluster();
  void OnRole(const absl::StatusOr<JoinAnswer>& answer);
  MemberFile CurrentFile() const;
  void Remember(const std::vector<ListedMember>& members);

  const Parts parts_;
  const Events events_;
  const Settings& settings_ = parts_.settings;
  storage::Files& files_ = *parts_.storage.files;
  JoinClient join_client_{{settings_, files_, *parts_.storage.host, parts_.loop}};
  MemberLinks* links_ = nullptr;     // set by Start
  std::unique_ptr<SparePort> port_;  // null: the peer port could not be opened
  Announcements announcements_;
  std::atomic<bool> has_former_data_{true};
  std::atomic<bool> is_ending_{false};
  Mutex mutex_;
  std::vector<std::string> peer_urls_ ABSL_GUARDED_BY(mutex_);  // for the reports
  MemberFile file_ = *parts_.storage.member_file;
  MonotonicTime write_file_at_;  // again, in case it is damaged
  MonotonicTime ask_at_;
  bool is_asking_ = false;
  bool has_served_ = false;
};

}  // namespace regent::server
