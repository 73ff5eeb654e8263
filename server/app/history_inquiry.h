// Detects a split brain in a self-healing cluster. If several voters are reset to old backups of their disks, they can
// form a quorum without knowing that the cluster has continued without them. There are then two *histories*, two
// diverging sequences of committed entries.
//
// To find that out, each member questions the nodes from which it receives no messages. Question and answer are each a
// *history summary*, in which a node states the latest change of the members that it has seen
// (server/transport/peer/history_summary.h). This class only exchanges the history summaries;
// server/healing/history/other_histories.h evaluates them.
//
// The first round of questions comes at the start, before this member votes. Further rounds follow every 2 election
// timeouts without a leader, and every 5 with a leader. A round asks at most 16 nodes at once, and the next round
// continues with the others.
//
// Spares, the nodes without data, are asked, too. A member learns their addresses only from their periodic reports, so
// it saves the addresses for its next start in its member file (server/startup/start/member_file.h).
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
#include "server/transport/peer/history_summary.h"

namespace regent::server {

class HistoryInquiry {
 public:
  struct Events {
    // Receives a history summary that lists the members of a cluster that has continued without this member.
    std::function<void(const HistorySummary&)> on_members;
    // The result of spares() has changed.
    std::function<void()> on_spares_changed;
  };

  // `settings`, `node` and the raft loop `loop` must outlive the object. Create it before the node starts.
  HistoryInquiry(const Settings& settings, const NodeStorage& storage, Node& node, Loop& loop, Events events);

  void Start() { Tick(); }

  // Answers another node's question, for TransportEvents::on_history_summary. `key` identifies the sender's public key.
  // Returns the encoded history summary, or an empty string if `payload` is malformed. From any thread.
  std::string Answer(std::string_view payload, const std::string& key);
  // The latest history that this node knows. Until the node is ready, the result may come from the member file, which
  // can be ahead of the store, as on a former spare that is still copying the data. From any thread.
  KnownHistory history() const;
  // The spares with their addresses, for the member file.
  const std::vector<api::Member>& spares() const { return spares_; }

 private:
  HistorySummary DescribeSelf() const;  // from any thread
  HistorySummary DescribeWithLog() const;
  void Tick();
  std::vector<api::Member> FindAbsent();
  void Ask(const api::Member& node);
  void Hear(const HistorySummary& other, uint64_t id, bool has_known_key);

  const Settings& settings_;
  const storage::NodeFacts facts_;
  const MemberFile remembered_;  // as read at the start; after a power failure, it can be newer than the store
  Questions& questions_;
  Node& node_;
  Loop& loop_;
  const Events events_;
  std::vector<api::Member> spares_;
  size_t unanswered_ = 0;  // questions of the current round
  MonotonicTime asked_at_;
  size_t next_ = 0;  // where the next round begins in the list of absent nodes
};

}  // namespace regent::server
