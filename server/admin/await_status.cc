#include "server/admin/await_status.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "server/admin/describe.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kReadInterval{200};

struct Wait {
  ClusterControl& control;
  Loop& loop;
  MonotonicTime deadline;
  std::function<bool(const ClusterStatus&)> holds;
  absl::AnyInvocable<void(const ClusterStatus&, bool)> done;
};

void Read(std::shared_ptr<Wait> wait) {
  ClusterControl& control = wait->control;
  control.ReadStatus([wait = std::move(wait)](const ClusterStatus& status) mutable {
    if (wait->holds(status)) return wait->done(status, true);
    Loop& loop = wait->loop;
    if (loop.Now() >= wait->deadline) return wait->done(status, false);
    loop.PostAfter(kReadInterval, [wait = std::move(wait)]() mutable { Read(std::move(wait)); });
  });
}

}  // namespace

void AwaitStatus(ClusterControl& control, Loop& loop, Duration timeout, std::function<bool(const ClusterStatus&)> holds,
                 absl::AnyInvocable<void(const ClusterStatus& last, bool holds)> done) {
  Read(std::make_shared<Wait>(Wait{control, loop, loop.Now() + timeout, std::move(holds), std::move(done)}));
}

bool HaveReportedWithin(const ClusterStatus& status, Duration time, uint64_t except) {
  return std::ranges::all_of(Voters(status), [&](const MemberStatus* voter) {
    return voter->id == except || voter->id == status.member_id || !Responds(*voter) || voter->silence <= time;
  });
}

}  // namespace regent::server
