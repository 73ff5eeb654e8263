// Runs a *spare*, a node without data, from the end of its start until its process ends. The clients' side is in
// spare_calls.h. The real server and the deterministic simulation both run this class.
//
// The spare sends periodic reports to the members, and acts on their answers (role_rules.h):
//   * It keeps its member file current, which lists the members' addresses for the next start.
//   * It deletes the data from its time as a member, once the cluster has enough other copies.
//   * If the cluster wants it as a member ("calls" it) or has removed it, the spare reports that to Lifetime, which
//     restarts or ends the process (server/startup/start/ending.h).
//   * If no member serves it, the spare asks for its role with a join request, and also tries the addresses that the
//     members announce on the local network.
//
// Owner: the loop in Parts, which may block on the disk. Before this object is destroyed, stop that loop, and wait for
// the pending requests to other nodes with Questions::Drain (server/transport/peer/questions.h).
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

// Returns the options for the connections over which a node forwards calls to the members. A spare needs them, and so
// does a new member that is still copying the data.
// `process` is a random number that identifies this process. `measure` returns the machine's memory and load. `storage`
// must outlive the result. REQUIRES: `storage` has a member file.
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
    NodeMutants mutants = {};  // deliberate bugs, for tests
  };
  struct Events {
    std::function<void()> on_serving;             // called once, when a member first serves this spare
    std::function<void()> on_waiting_for_quorum;  // called every two election timeouts until on_serving
  };

  SpareRuntime(const Parts& parts, Events events);

  // Starts `links`, the connections to the members, and opens the peer port on `listen`. From any thread.
  void Start(MemberLinks& links, MemberLinks::Options options, std::vector<PeerUrl> listen);
  // Closes the peer port. Nothing is reported or written afterwards. From any thread.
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
  MonotonicTime write_file_at_;  // when to write the unchanged member file again, in case it is damaged
  MonotonicTime ask_at_;         // the earliest time for the next join request while no member serves
  bool is_asking_ = false;
  bool has_served_ = false;
};

}  // namespace regent::server
