// The rules that decide whether and how a node's process ends. The parts of a running node never exit by themselves;
// they report an Event, such as damage or the node's removal from the cluster. OnEvent then chooses the Ending, which
// is the exit reason: whether the process continues, restarts or exits, and which message it leaves on disk for the
// next start (plan.h). ending.h writes that message.
//
// OnEvent is pure, so a test can try every combination of Event and ProcessFacts, and check what the next start does.
//
// A *member* holds the data, a *standby* is a member without a vote, and a *spare* is a node without data.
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

// Another member has refused this member's connection. `reaction` is what this member must do about the refusal.
struct Refused {
  Reaction reaction = Reaction::kIgnore;
  std::string text;
};

// The cluster wants this spare as a standby.
struct Called {};

// The cluster has continued without this member, which has asked to join again (returning.h). `request` is the record
// for the next start if the cluster has agreed, and otherwise the error.
struct AskedToReturn {
  absl::StatusOr<ReturnRequest> request;
};

// An operator has run `regent recover --yes`, so that this member continues the cluster alone.
struct RecoveryRequested {
  int64_t unix_seconds = 0;      // the time of the request
  size_t responding_voters = 0;  // how many voters responded at that time
};

// The disk failed or broke a guarantee. Everything acknowledged is on the disk; continuing would be a guess.
struct Failed {
  std::string why;
};

// The paths of the data directory no longer lead to the files that this process has opened, for example because a disk
// was mounted over them (watched_files.h).
struct Displaced {
  std::string why;
  bool has_data = false;  // the paths now lead to other data of a member
};

// Another program has deleted the socket for clients or for operators.
struct SocketLost {
  std::string path;
};

// The events that are not defined above are in server/core/replica/node_event.h.
using Event = std::variant<Damaged, Refused, Removed, BecameSpare, Called, AskedToReturn, RecoveryRequested, Forgot,
                           Failed, Displaced, SocketLost>;

// How far a node can recover without an operator. Each level includes the earlier ones. kRepairs requires the cluster's
// setting healing=on.
enum class SelfHelp : uint8_t {
  kNone,
  kReturns,       // it can join again, because the members know it by its key
  kChangesRoles,  // it can change between member and spare, because it runs with --self-healing
  kRepairs,       // it can replace its data, because its member file (member_file.h) lists members to ask
};

// What the rules need to know about the process.
struct ProcessFacts {
  uint64_t node_id = 0;
  bool is_spare = false;
  SelfHelp self_help = SelfHelp::kNone;
  bool is_ending = false;  // an earlier event has already decided that the process ends
};

// The message that the cluster has removed this member. It is written into the data directory, so that `regent join`
// may replace the data. The member file is deleted.
struct RemovalRecord {};

struct Ending {
  enum class Kind : uint8_t {
    kGoOn,     // the process keeps running
    kRestart,  // the process shuts down gracefully, and executes itself again
    kAbandon,  // it executes itself again at once, and writes nothing more
    kLeave,    // it shuts down gracefully, and exits with success
    kFail,     // it exits at once with an error. Only a supervisor starts the next one
  };
  using Message =
      std::variant<std::monostate, DamageRecord, MemberFile::Role, RemovalRecord, ReturnRequest, RecoveryRequested>;

  Kind kind = Kind::kGoOn;
  std::string reason;  // for the log
  Message message;     // for the next start
  Duration delay{0};   // the wait before the end, so that the answer to a command reaches its client
};

// Returns how the process must react to `event`. If the process is already ending, the result is kGoOn unless the event
// demands kFail.
Ending OnEvent(const ProcessFacts& facts, const Event& event);

// Returns the Ending to use instead if the message of `ending` cannot be written, as on a full disk.
Ending OnUnrecorded(const ProcessFacts& facts, Ending ending, const absl::Status& error);

}  // namespace regent::server
