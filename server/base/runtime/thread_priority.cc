#include "server/base/runtime/thread_priority.h"

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>

#include "glog/logging.h"

namespace regent::server {
namespace {

// struct sched_attr of sched_setattr(2), for which glibc has no header before 2.41.
struct Attributes {
  uint32_t size;
  uint32_t policy;
  uint64_t flags;
  int32_t niceness;
  uint32_t priority;
  uint64_t slice_nanoseconds;
  uint64_t deadline;
  uint64_t period;
};

constexpr uint64_t kShortSlice = 500'000;  // nanoseconds; the usual slice is 0.7 to 2.8 ms
constexpr uint64_t kLongSlice = 10'000'000;

void RequestTimeSlice(uint64_t nanoseconds) {
  Attributes attributes{};
  if (syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
  if (attributes.policy != SCHED_OTHER) return;  // chosen by the administrator
  attributes.slice_nanoseconds = nanoseconds;
  (void)syscall(SYS_sched_setattr, 0, &attributes, 0);  // some sandboxes forbid it
}

}  // namespace

void PreferShortTimeSlice() { RequestTimeSlice(kShortSlice); }

void LowerThreadPriority(int niceness) {
  // On Linux the niceness belongs to the thread, and 0 selects the calling one.
  if (setpriority(PRIO_PROCESS, 0, niceness) != 0) PLOG(WARNING) << "cannot lower the thread's priority";
  RequestTimeSlice(kLongSlice);
}

}  // namespace regent::server
