#include "server/app/role_rules.h"

namespace regent::server {

AnswerSteps OnSpareAnswer(const SpareAnswer& answer) {
  if (!answer.serves) return {};
  // A member that is a moment behind may still list the standby that this node was.
  if (answer.is_member) return {.serves = true, .asks_for_role = true};
  return {.serves = true, .deletes_former_data = !answer.terms.empty()};
}

SpareRole RoleIn(const absl::StatusOr<JoinAnswer>& answer) {
  if (answer.ok()) return answer->is_spare ? SpareRole::kSpare : SpareRole::kCalled;
  return absl::IsNotFound(answer.status()) ? SpareRole::kRemoved : SpareRole::kUnknown;
}

}  // namespace regent::server
