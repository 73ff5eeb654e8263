// The dependencies and the state that all parts of a live move share on one member. A live move is an online migration:
// the cluster copies a running etcd or kine (the *source*) and forwards its clients' calls there, until the operator
// switches to Regent. The Mover (mover.h) owns the one MoveContext, and the other parts borrow it.
//
// Threads: any.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "api/service/backend.h"
#include "server/features/move/source_evaluation.h"
#include "server/features/move/source_link.h"
#include "server/healing/health/cluster_status.h"
#include "storage/cluster/healing_records.h"
#include "storage/disk/files.h"
#include "storage/mvcc/published.h"
#include "storage/state/move_commands.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// What the member provides to the move. The referenced objects must outlive the Mover.
struct MoveParts {
  MoveOptions options;
  api::Backend& node;       // this member's own backend, which never calls the source
  ClusterControl& control;  // for reading the cluster's status
  const storage::StateMachine& store;
  Loop &raft_loop, &loop, &background;  // `loop` runs the move's timers; `background` compares reads
  storage::Files& files;
  std::string folder;  // for temporary files
  Duration request_timeout{0};
  uint64_t max_request_bytes = 0;  // this node's flag
  bool compacts = false;           // this node compacts automatically once the cluster has switched
  uint64_t seed = 0;               // for random numbers
  std::function<uint64_t()> rank;  // this member's position among all members, ordered by ID
  std::function<double()> unix_seconds;
  std::function<bool()> has_archive;  // whether a continuous backup is set up, which rules out copying a source
  // Call these two only on the raft loop. `led_term` returns the term in which this member leads, or 0. Other threads
  // reach `propose` through MoveContext::Propose.
  std::function<uint64_t()> led_term;
  std::function<void(api::WriteRequest, uint64_t term, api::StatusDone)> propose;
};

struct MoveContext : MoveParts {
  explicit MoveContext(MoveParts parts) : MoveParts(std::move(parts)) {
    options.own_cluster_id = node.CurrentHeader().cluster_id;
  }

  // The replicated record of the move, as this member has applied it. Never null: without a move, it is `none`.
  std::shared_ptr<const storage::MoveRecord> record() const {
    std::shared_ptr<const storage::MoveRecord> found = store.move_record();
    return found != nullptr ? found : none;
  }
  storage::MoveState state() const { return record()->state; }
  int64_t revision() const { return store.view()->revision().value; }       // of the local store
  int64_t Seconds() const { return static_cast<int64_t>(unix_seconds()); }  // the Unix time

  // Proposes a command to Raft's log. `term`: the only term in which the command may take effect; 0: any term.
  void Propose(api::MoveRequest command, uint64_t term, api::StatusDone done) {
    raft_loop.Post([this, command = std::move(command), term, done = std::move(done)]() mutable {
      propose(std::move(command), term, std::move(done));
    });
  }

  const std::shared_ptr<const storage::MoveRecord> none = std::make_shared<storage::MoveRecord>();
  // The connections to the source. Null if there is no move, or if it has just begun.
  storage::Published<SourceLink> link;
  // The members' limits of requests (large_values.h). Null while this member starts.
  storage::Published<const storage::SettingMap> limit_settings;
  // How many reports of forwarded calls (storage::MoveReport) this member has applied, from any member.
  std::atomic<uint64_t> reports{0};
  std::atomic<bool> is_stopped{false};  // this member is shutting down
};

// One member of the source, identified by the index of its URL.
struct SourceMember {
  std::shared_ptr<SourceLink> link;
  size_t index = 0;

  const std::string& url() const { return link->source().urls[index]; }
  bool is_kine() const { return link->source().is_kine; }
};

// The member of the source that should get new calls (SourceLink::Choose). Unavailable if none works.
inline absl::StatusOr<SourceMember> ChooseSourceMember(const MoveContext& context) {
  std::shared_ptr<SourceLink> link = context.link.Load();
  const absl::StatusOr<size_t> index =
      link != nullptr ? link->Choose() : absl::UnavailableError("not connected to the source yet");
  if (!index.ok()) return index.status();
  return SourceMember{std::move(link), *index};
}

}  // namespace regent::server
