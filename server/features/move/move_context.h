// What all parts of a live move share on one member. Threads: any.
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
#include "storage/disk/files.h"
#include "storage/disk/formats.h"
#include "storage/mvcc/published.h"
#include "storage/state/move_commands.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// The references must outlive the mover.
struct MoveParts {
  MoveOptions options;
  api::Backend& node;
  ClusterControl& control;
  const storage::StateMachine& store;
  Loop &raft_loop, &loop, &background;
  storage::Files& files;
  std::string folder;  // for temporary files
  Duration request_timeout{0};
  bool compacts = false;  // automatically, when it serves
  uint64_t seed = 0;
  std::function<uint64_t()> rank;  // of this member in the list of all
  std::function<double()> unix_seconds;
  std::function<uint8_t()> command_format;  // of the cluster
  std::function<bool()> has_archive;
  // On the raft loop, as in Node:
  std::function<uint64_t()> led_term;
  std::function<void(api::WriteRequest, uint64_t term, api::StatusDone)> propose;
};

struct MoveContext : MoveParts {
  explicit MoveContext(MoveParts parts) : MoveParts(std::move(parts)) {
    options.own_cluster_id = node.CurrentHeader().cluster_id;
  }

  // Never null.
  std::shared_ptr<const storage::MoveRecord> record() const {
    std::shared_ptr<const storage::MoveRecord> found = store.move_record();
    return found != nullptr ? found : none;
  }
  storage::MoveState state() const { return record()->state; }
  int64_t revision() const { return store.view()->revision().value; }
  bool ReadsFindings() const { return command_format() >= storage::kFindingsFormat; }  // all members do
  int64_t Seconds() const { return static_cast<int64_t>(unix_seconds()); }

  // `term`: the only one in which the command may take effect; 0: any.
  void Propose(api::MoveRequest command, uint64_t term, api::StatusDone done) {
    raft_loop.Post([this, command = std::move(command), term, done = std::move(done)]() mutable {
      propose(std::move(command), term, std::move(done));
    });
  }

  const std::shared_ptr<const storage::MoveRecord> none = std::make_shared<storage::MoveRecord>();
  storage::Published<SourceLink> link;  // null: there is no move, or it has just begun
  std::atomic<uint64_t> reports{0};     // how many of any member were applied
  std::atomic<bool> is_stopped{false};
};

// One member of the source.
struct SourceMember {
  std::shared_ptr<SourceLink> link;
  size_t index = 0;

  const std::string& url() const { return link->source().urls[index]; }
  bool is_kine() const { return link->source().is_kine; }
};

// As SourceLink::Choose.
inline absl::StatusOr<SourceMember> ChooseSourceMember(const MoveContext& context) {
  std::shared_ptr<SourceLink> link = context.link.Load();
  const absl::StatusOr<size_t> index =
      link != nullptr ? link->Choose() : absl::UnavailableError("not connected to the source yet");
  if (!index.ok()) return index.status();
  return SourceMember{std::move(link), *index};
}

}  // namespace regent::server
