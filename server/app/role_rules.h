// Pure functions that decide what a spare does after a member has answered it. A *spare* is a node without data, which
// forwards its clients' calls to a member. At any time, the cluster may remove the spare, or *call* it. A called spare
// must become a member, with a copy of the data.
//
// The spare has two ways to learn its role. The answers to its periodic reports are cheap, but may be stale. The answer
// to a join request goes through Raft's log, and is authoritative.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/messages/spare_report.h"

namespace regent::server {

// What the spare does after the answer to a report.
struct AnswerSteps {
  // The member can serve clients. If it cannot, the spare ignores the answer.
  bool serves = false;
  // The answer lists this node as a member. That may be stale, so the spare ignores the rest of the answer, and sends a
  // join request to learn its role.
  bool asks_for_role = false;
  // The cluster has enough copies, so the spare deletes the data that it kept from its time as a member.
  bool deletes_former_data = false;
};

// Evaluates the answer to a report, from the member to which the spare currently forwards.
AnswerSteps OnSpareAnswer(const SpareAnswer& answer);

enum class SpareRole : uint8_t { kUnknown, kSpare, kCalled, kRemoved };

// Evaluates the answer to a join request, whose errors are those of JoinCluster. NotFound means kRemoved, and any other
// error kUnknown.
SpareRole RoleIn(const absl::StatusOr<JoinAnswer>& answer);

}  // namespace regent::server
