// A member from the end of its start to the end of its process, without its clients: the node, its network, its member file,
// its features, and the events that end it. The server and the simulation both run it.
//
// Threads: any. Stop the loops, and drain the host's questions, before it is destroyed.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "server/app/features.h"
#include "server/app/node.h"
#include "server/app/peer_network.h"
#include "server/startup/start/ending.h"
#include "server/startup/start/join_client.h"
#include "server/startup/start/member_file_keeper.h"

namespace regent::server {

class LogKeeper;

class MemberRuntime {
 public:
  struct Loops {
    Loop &raft, &log, &apply, &watch, &background;
    Loop* calls = nullptr;       // as in NodeSeams
    Loop* disk_reads = nullptr;  // likewise
  };
  // Everything that is passed by reference must outlive the object.
  struct Parts {
    const Settings& settings;
    NodeStorage& storage;
    Lifetime& lifetime;
    Loops loops;
    Metrics& metrics;
    uint64_t seed = 0;  // must be random
    PeerMutants mutants = {};
    FeatureOptions features = {};
  };
  struct Events {
    std::function<void()> on_ready;                                    // on the apply loop
    std::function<void(ByteStream, const std::string& key)> on_http2;  // as in TransportEvents
  };

  // Binds `listen`. `options`: from MakeNodeOptions; the callbacks for the network and for endings are added here.
  static absl::StatusOr<std::unique_ptr<MemberRuntime>> Open(const Parts& parts, NodeOptions options,
                                                             std::vector<PeerUrl> listen);
  ~MemberRuntime();

  Node& node() { return *node_; }
  Features& features() { return *features_; }
  void Start(Events events);
  // For ControlEndpoints::Recover: the next process carries out the request.
  void Recover(absl::AnyInvocable<void(absl::Status)> done);
  // Before Node::Stop: lets the features finish their work, and then waits as Node::AwaitPermission.
  void PrepareStop(Loop::Task may_stop);
  // Call it after Node::Stop, or instead of Start.
  void StopNetwork();
  // Call it after an orderly stop, when all loops have ended.
  void FinishLog();
  // Call it after the raft loop has ended.
  void OnLoopsStopped();

 private:
  explicit MemberRuntime(const Parts& parts);

  void StartNetwork();
  void OnNodeEvent(NodeEvent event);
  void OnRefused(Refused refused);
  LastKnowledge Conclude();
  // On the raft loop:
  void Return(const WasLeftBehind& event);
  void CheckMemberFile();
  void UpdateMemberFile();

  const Parts parts_;
  Host& host_ = *parts_.storage.host;
  Events events_;
  std::unique_ptr<PeerNetwork> network_;
  std::unique_ptr<Node> node_;
  std::unique_ptr<Features> features_;
  std::unique_ptr<LogKeeper> log_keeper_;
  std::optional<MemberFileKeeper> member_file_;  // only for a node that repairs itself
  JoinClient join_client_{{parts_.settings, *parts_.storage.files, host_, parts_.loops.background}};
  Mutex mutex_;
  bool may_start_network_ ABSL_GUARDED_BY(mutex_) = true;
};

}  // namespace regent::server
