// How a node's process ends. Every part of a running node reports an Event, OnEvent chooses the Ending, and ending.h leaves
// what the next start (plan.h) must find. OnEvent is pure, and a test follows all combinations into that start.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "server/core/replica/node_event.h"
#include "server/startup/start/member_file.h"
#include "server/startup/start/repair.h"
#include "server/startup/start/returning.h"
#include "server/transport/peer/refusal_rules.h"

namespace regent::server {

// Another member has refused this one.
struct Refused {
  Reaction reaction = Reaction::kIgnore;
  std::string text;
};

// The cluster wants this spare as a standby.
struct Called {};

// The cluster that continued without this member has answered whether it may join again.
struct AskedToReturn {
  absl::StatusOr<ReturnRequest> request;
};

// `regent recover --yes`.
struct RecoveryRequested {
  int64_t unix_seconds = 0;
  size_t responding_voters = 0;
};

// The disk failed or broke a guarantee. Everything acknowledged is on the disk; continuing would be a guess.
struct Failed {
  std::string why;
};

// The paths of the data directory no longer lead to the files that this process has opened (watched_files.h).
struct Displaced {
  std::string why;
  bool has_data = false;  // they lead to the data of a member
};

// Another program has deleted the socket for clients or for operators.
struct SocketLost {
  std::string path;
};

using Event = std::variant<Damaged, Refused, Removed, BecameSpare, Called, AskedToReturn, RecoveryRequested, Forgot,
                           Failed, Displaced, SocketLost>;

// How much a node can do for itself. Each includes the earlier ones.
enum class SelfHelp : uint8_t {
  kNone,
  kReturns,       // the members know it by its key
  kChangesRoles,  // it runs with --self-healing
  kRepairs,       // its member file names other members, which it does only while healing is on
};

struct ProcessFacts {
  uint64_t node_id = 0;
  bool is_spare = false;
  SelfHelp self_help = SelfHelp::kNone;
  bool is_ending = false;  // an earlier event has decided that
};

// Written into the data directory, so that `regent join` may replace the data. The member file is deleted.
struct RemovalRecord {};

struct Ending {
  enum class Kind : uint8_t {
    kGoOn,
    kRestart,  // the process stops in order, and replaces itself
    kAbandon,  // it replaces itself at once, and writes nothing more
    kLeave,    // it stops in order, and exits with success
    kFail,     // it exits at once with an error. Only a supervisor starts the next one
  };
  using Message =
      std::variant<std::monostate, DamageRecord, MemberFile::Role, RemovalRecord, ReturnRequest, RecoveryRequested>;

  Kind kind = Kind::kGoOn;
  std::string reason;  // for the log
  Message message;     // for the next start
  Duration delay{0};   // lets the answer to a command reach its client
};

Ending OnEvent(const ProcessFacts& facts, const Event& event);

// What to do instead, if the message of `ending` cannot be written.
Ending OnUnrecorded(const ProcessFacts& facts, Ending ending, const absl::Status& error);

}  // namespace regent::server
