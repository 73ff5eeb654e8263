// What a spare concludes from the answers of members. Pure functions.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/messages/spare_report.h"

namespace regent::server {

struct AnswerSteps {
  bool serves = false;         // otherwise the answer counts for nothing
  bool asks_for_role = false;  // instead of believing the rest of the answer
  bool deletes_former_data = false;
};

// For the chosen member's answer to a report.
AnswerSteps OnSpareAnswer(const SpareAnswer& answer);

enum class SpareRole : uint8_t { kUnknown, kSpare, kCalled, kRemoved };

// For the answer to a request to join, which has passed the log. Errors: those of JoinCluster.
SpareRole RoleIn(const absl::StatusOr<JoinAnswer>& answer);

}  // namespace regent::server
