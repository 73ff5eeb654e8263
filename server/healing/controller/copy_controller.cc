#include "server/healing/controller/copy_controller.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "server/healing/placement/choose.h"

namespace regent::server {
namespace {

constexpr Duration kPlacementInterval = std::chrono::seconds(1);
constexpr Duration kPlacementRetry = std::chrono::seconds(5);
constexpr size_t kCopiesMax = 5;  // in this time:
constexpr Duration kCopiesIn = std::chrono::minutes(10);

// The step that only busy nodes postpone, because they will soon be either calm or strained.
CopyChoice PostponedCopy(PlacementView view) {
  bool is_any_busy = false;
  for (std::vector<MemberView>* nodes : {&view.voters.members, &view.spares}) {
    for (MemberView& node : *nodes) is_any_busy |= !node.strained && std::exchange(node.busy, false);
  }
  if (!is_any_busy) return {};
  if (const Choice first = Choose(view.voters); first.why != Why::kUnchanged) {
    for (MemberView& member : view.voters.members) member.votes = std::ranges::binary_search(first.voters, member.id);
  }
  return ChooseCopy(view);
}

}  // namespace

void CopyController::Tick() {
  if (loop_.Now() < next_ || !environment_.leads()) return;
  next_ = loop_.Now() + kPlacementInterval;
  const Plan plan = MakePlan(environment_.view());
  if (plan.why.empty() || !plan.blocked_by.empty()) return;
  LOG(INFO) << "changing the copies: " << plan.why;
  next_ = MonotonicTime::max();
  environment_.propose(plan.choice, [this, why = plan.choice.why](const absl::Status& status) {
    LOG_IF(WARNING, !status.ok()) << "failed to change the copies: " << status;
    next_ = loop_.Now() + (status.ok() ? kPlacementInterval : kPlacementRetry);
    if (status.ok() && why != CopyChoice::Why::kSurplus) copied_at_.push_back(loop_.Now());
    if (copied_at_.size() > kCopiesMax) copied_at_.pop_front();
  });
}

CopyController::Plan CopyController::MakePlan(const PlacementView& view) const {
  const CopyChoice choice = ChooseCopy(view, options_.mutants.voters);
  if (choice.why == CopyChoice::Why::kUnchanged) {
    std::string why = Describe(PostponedCopy(view), environment_.name);
    if (why.empty()) return {};
    return {.why = std::move(why), .blocked_by = "until the busy nodes are calm, or five minutes have passed"};
  }
  Plan plan{.choice = choice, .why = Describe(choice, environment_.name), .blocked_by = environment_.obstacle()};
  const bool many = copied_at_.size() == kCopiesMax && loop_.Now() - copied_at_.front() < kCopiesIn;
  if (plan.blocked_by.empty() && many && choice.why != CopyChoice::Why::kMissing) {
    plan.blocked_by = "the data was copied 5 times in the last 10 minutes";
  }
  return plan;
}

}  // namespace regent::server
