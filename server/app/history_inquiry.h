// Exchanges testimonies (server/transport/peer/testimony.h) for a member of a self-healing cluster, which
// server/healing/history/other_histories.h then evaluates. E is the election timeout.
//
// It asks the nodes that this member knows and that do not work with it: at the start, before this member votes; then every
// 2 E without a leader, and every 5 E with one. A round asks at most 16 nodes at once, and the next round continues with the
// others. Only reports name the addresses of spares, so the member file keeps them for the next start.
//
// Owner: the raft loop, unless a function says otherwise.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/app/node.h"
#include "server/base/config/settings.h"
#include "server/startup/start/node_storage.h"
#include "server/transport/peer/testimony.h"

namespace regent::server {

class HistoryInquiry {
 public:
  struct Events {
    // Receives the members of the cluster that has continued without this member.
    std::function<void(const Testimony&)> on_members;
    std::function<void()> on_spares_changed;
  };

  // `settings`, `node` and `loop` must outlive the object. Call it before the node starts.
  HistoryInquiry(const Settings& settings, const NodeStorage& storage, Node& node, Loop& loop, Events events);

  void Start() { Tick(); }

  // For TransportEvents::on_testimony; from any thread.
  std::string Answer(std::string_view payload, const std::string& key);
  // From any thread. A former spare tells what it knew until it has the data.
  KnownHistory history() const;
  const std::vector<api::Member>& spares() const { return spares_; }  // for the member file

 private:
  Testimony DescribeSelf() const;  // from any thread
  Testimony DescribeWithLog() const;
  void Tick();
  std::vector<api::Member> FindAbsent();
  void Ask(const api::Member& node);
  void Hear(const Testimony& other, uint64_t id, bool has_known_key);

  const Settings& settings_;
  const storage::NodeFacts facts_;
  const MemberFile remembered_;  // at the start. After a power failure, it can be newer than the store
  Questions& questions_;
  Node& node_;
  Loop& loop_;
  const Events events_;
  std::vector<api::Member> spares_;
  size_t unanswered_ = 0;  // questions of the current round
  MonotonicTime asked_at_;
  size_t next_ = 0;  // of the absent nodes
};

}  // namespace regent::server
