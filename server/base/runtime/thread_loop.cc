#include "server/base/runtime/thread_loop.h"

#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "server/base/runtime/after_task.h"
#include "server/base/runtime/allocation_cache.h"
#include "server/base/runtime/thread_priority.h"

namespace regent::server {
namespace {

constexpr int kHelpRounds = 4;
constexpr int kSpinCreditMax = 8;
// After an involuntary context switch, the loop does not spin for this long.
constexpr Duration kContention = std::chrono::milliseconds(50);
// While loans occur, the deputy looks at them regularly, so a loan costs no system call. It uses the short interval only while
// tasks arrive during loans.
constexpr Duration kBriefLoan = std::chrono::milliseconds(10);
constexpr Duration kUnnoticedLoan = std::chrono::milliseconds(100);

inline void Relax() {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#else
  std::this_thread::yield();
#endif
}

// The state of a thread with regard to loops.
struct ThreadState {
  const ThreadLoop* home = nullptr;  // the loop that this thread belongs to
  bool helping = false;
  bool lent = false;
  bool never_helps = false;
  std::vector<ThreadLoop*> claimed;    // loops whose tasks this thread has taken over
  std::vector<ThreadLoop*> borrowers;  // likewise, but they wait until the task of `home` has ended
};
thread_local ThreadState this_thread;

void Execute(Loop::Task& task) {
  const TaskScope scope;
  task();
  task = nullptr;
}

}  // namespace

ThreadLoop::ThreadLoop(Options options) : options_(std::move(options)), thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), options_.name.substr(0, 15).c_str());
  if (options_.helper != nullptr) options_.helper->StartDeputy();
}

ThreadLoop::~ThreadLoop() { Stop(); }

void ThreadLoop::Stop() {
  CHECK(this_thread.home != this) << "loop " << options_.name << " cannot wait for its own end";
  {
    MutexLock lock(mutex_);
    stopping_ = true;
    has_work_.store(true, std::memory_order_relaxed);
    wake_.NotifyOne();
  }
  if (thread_.joinable()) thread_.join();
  wake_deputy_.NotifyOne();
  if (deputy_.joinable()) deputy_.join();
  Timers dropped;  // they may hold calls, which must end while the server's other parts exist
  const MutexLock lock(mutex_);
  std::swap(dropped, timers_);
}

void ThreadLoop::Post(Task task) {
  bool help = false;
  bool wake = false;
  {
    MutexLock lock(mutex_);
    if (ended_) return;
    queue_.push_back(std::move(task));
    has_work_.store(true, std::memory_order_relaxed);
    const bool hurries = loan_ == Loan::kBrief && !std::exchange(task_met_loan_, true) && vigil_ != Vigil::kQuick;
    if (hurries || loan_ == Loan::kLong) wake_deputy_.NotifyOne();
    if (sleeping_ && help_ == Help::kNone) {
      help = MayHelp();
      if (help) help_ = Help::kClaimed, ++helpers_;
      wake = !help;
      if (wake) sleeping_ = false;
    }
  }
  if (wake) wake_.NotifyOne();
  if (!help) return;
  if (!options_.any_thread_helps && !this_thread.lent) return this_thread.borrowers.push_back(this);
  this_thread.claimed.push_back(this);
  HelpClaimed();
}

// The task shares the caller's TaskScope, so what both of them send goes out together.
void ThreadLoop::PostBrief(Task task) {
  bool runs_here = false;
  {
    const MutexLock lock(mutex_);
    runs_here = sleeping_ && help_ == Help::kNone && queue_.empty() && !stopping_ && !this_thread.never_helps;
    if (runs_here) help_ = Help::kRunning, ++helpers_;
  }
  if (!runs_here) return Post(std::move(task));
  task();
  task = nullptr;
  const MutexLock lock(mutex_);
  EndHelp(/*is_revoked=*/false);
}

Loop::TimerId ThreadLoop::PostAfter(Duration delay, Task task) {
  const MonotonicTime due = Now() + delay;
  bool wake = false;
  TimerId id;
  {
    MutexLock lock(mutex_);
    if (ended_) return TimerId::kNone;
    wake = due < timers_.next_due() && std::exchange(sleeping_, false);
    id = timers_.Add(due, std::move(task));
    if (loan_ == Loan::kLong) wake_deputy_.NotifyOne();
  }
  if (wake) wake_.NotifyOne();
  return id;
}

void ThreadLoop::Cancel(TimerId timer) {
  std::optional<Task> removed;  // destroyed outside the lock
  MutexLock lock(mutex_);
  removed = timers_.Remove(timer);
}

void ThreadLoop::Run() {
  PreferShortTimeSlice();
  CacheAllocationsOfThisThread();
  this_thread.home = this;
  std::vector<Task> batch;
  while (TakeBatch(batch)) {
    RunTasks(batch);
    Lend();
    RunDueTimers();
    Lend();
    TrimAllocationCache();
  }
}

void ThreadLoop::RunTasks(std::vector<Task>& batch) {
  tasks_left_ = batch.size();
  for (Task& task : batch) {
    --tasks_left_;
    Execute(task);
  }
  batch.clear();
}

// Takes one timer at a time, because a task may cancel the next one.
void ThreadLoop::RunDueTimers() {
  {
    MutexLock lock(mutex_);
    if (timers_.empty()) return;
  }
  const MonotonicTime now = Now();
  while (true) {
    std::optional<Task> task;
    {
      MutexLock lock(mutex_);
      task = timers_.TakeDue(now);
    }
    if (!task.has_value()) return;
    Execute(*task);
  }
}

bool ThreadLoop::TakeBatch(std::vector<Task>& batch) {
  const bool spins = options_.spin_max > Duration::zero();
  if (spins && spin_credit_ > 0 && !has_work_.load(std::memory_order_relaxed)) Spin();
  MutexLock lock(mutex_);
  while (help_ != Help::kNone || queue_.empty()) {
    if (stopping_ && helpers_ == 0) {
      ended_ = true;
      return false;
    }
    const MonotonicTime due = timers_.next_due();
    if (help_ != Help::kRunning && !stopping_ && due != MonotonicTime::max() && Now() >= due) {
      help_ = Help::kNone;
      break;  // the timers run after the batch, which may be empty
    }
    sleeping_ = true;
    waits_for_helper_ = help_ == Help::kRunning || stopping_;
    const MonotonicTime asleep = spins ? Now() : MonotonicTime();
    if (waits_for_helper_ || due == MonotonicTime::max()) {
      wake_.Wait(mutex_);
    } else {
      wake_.WaitUntil(mutex_, due);
    }
    sleeping_ = false;
    // The sleep was short, so spinning would have found the task.
    if (spins && Now() - asleep < options_.spin_max) spin_credit_ = std::min(spin_credit_ + 2, kSpinCreditMax);
  }
  waits_for_helper_ = false;
  batch.swap(queue_);
  has_work_.store(false, std::memory_order_relaxed);
  return true;
}

// Spins instead of sleeping. An unsuccessful attempt costs one credit; a short sleep (see TakeBatch) earns two.
void ThreadLoop::Spin() {
  if (InterruptedLately()) {
    spin_credit_ = 0;
    return;
  }
  const MonotonicTime until = Now() + options_.spin_max;
  do {
    for (int i = 0; i < 32; ++i) {
      if (has_work_.load(std::memory_order_relaxed)) return;
      Relax();
    }
  } while (Now() < until);
  --spin_credit_;
}

bool ThreadLoop::InterruptedLately() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  const MonotonicTime now = Now();
  if (std::exchange(interruptions_, usage.ru_nivcsw) != usage.ru_nivcsw) interrupted_at_ = now;
  return interrupted_at_ != MonotonicTime() && now - interrupted_at_ < kContention;
}

// ---- help ----------------------------------------------------------------------------------------------------------

void ThreadLoop::NeverHelpOnThisThread() { this_thread.never_helps = true; }

bool ThreadLoop::MayHelp() const {
  if (this_thread.never_helps || (this_thread.home != nullptr && this_thread.home->options_.helps_only_briefly))
    return false;
  if (options_.any_thread_helps) return true;
  return options_.helper != nullptr && options_.helper == this_thread.home && options_.helper->Idle();
}

void ThreadLoop::Lend() {
  ThreadState& state = this_thread;
  if (state.borrowers.empty()) return;
  bool wake = false;
  {
    const MutexLock lock(mutex_);
    loan_ = Loan::kBrief;
    ++loans_;
    wake = vigil_ == Vigil::kParked;
    if (wake) vigil_ = Vigil::kSlow;
  }
  if (wake) wake_deputy_.NotifyOne();
  state.claimed.swap(state.borrowers);
  state.lent = true;
  HelpClaimed();
  state.lent = false;
  const MutexLock lock(mutex_);
  loan_ = Loan::kNone;
  while (deputy_runs_) wake_.Wait(mutex_);
}

// Runs the tasks of the claimed loops. If these tasks post to other sleeping loops, those are claimed, too.
void ThreadLoop::HelpClaimed() {
  ThreadState& state = this_thread;
  if (state.claimed.empty() || std::exchange(state.helping, true)) return;
  for (size_t i = 0; i < state.claimed.size(); ++i) state.claimed[i]->RunAsHelper();
  state.claimed.clear();
  state.helping = false;
}

void ThreadLoop::EndHelp(bool is_revoked) {
  if (!is_revoked) help_ = Help::kNone;
  --helpers_;
  if (queue_.empty() && !waits_for_helper_) return;
  sleeping_ = false;
  wake_.NotifyOne();
}

void ThreadLoop::RunAsHelper() {
  const bool willing = options_.any_thread_helps || options_.helper->Idle();
  for (int round = 0;; ++round) {
    {
      MutexLock lock(mutex_);
      const bool is_revoked = round == 0 && help_ != Help::kClaimed;
      if (is_revoked || !willing || round == kHelpRounds || queue_.empty()) {
        return EndHelp(is_revoked);
      }
      help_ = Help::kRunning;
      helper_batch_.swap(queue_);
      has_work_.store(false, std::memory_order_relaxed);
    }
    for (Task& task : helper_batch_) {
      Execute(task);
    }
    helper_batch_.clear();
  }
}

// ---- the deputy ----------------------------------------------------------------------------------------------------

void ThreadLoop::StartDeputy() {
  if (deputy_.joinable()) return;
  deputy_ = std::thread([this] { RunDeputy(); });
  pthread_setname_np(deputy_.native_handle(), (options_.name + "-deputy").substr(0, 15).c_str());
}

void ThreadLoop::RunDeputy() {
  PreferShortTimeSlice();
  CacheAllocationsOfThisThread();
  std::vector<Task> batch;
  while (TakeBatchAsDeputy(batch)) {
    for (Task& task : batch) Execute(task);
    batch.clear();
    RunDueTimers();
    TrimAllocationCache();
  }
}

bool ThreadLoop::TakeBatchAsDeputy(std::vector<Task>& batch) {
  const MutexLock lock(mutex_);
  if (std::exchange(deputy_runs_, false)) wake_.NotifyOne();
  uint64_t seen = loans_;
  while (!ended_) {
    const MonotonicTime due = loan_ == Loan::kLong ? timers_.next_due() : MonotonicTime::max();
    if (loan_ == Loan::kLong && (!queue_.empty() || Now() >= due)) {
      deputy_runs_ = true;
      batch.swap(queue_);
      has_work_.store(false, std::memory_order_relaxed);
      return true;
    }
    const bool watches = loan_ == Loan::kBrief || seen != loans_;
    seen = loans_;
    const bool is_urgent = std::exchange(task_met_loan_, false) || (loan_ == Loan::kBrief && !queue_.empty());
    vigil_ = !watches ? Vigil::kParked : is_urgent ? Vigil::kQuick : Vigil::kSlow;
    if (watches) {
      const MonotonicTime until = Now() + (is_urgent ? kBriefLoan : kUnnoticedLoan);
      wake_deputy_.WaitUntil(mutex_, until);
      if (loan_ == Loan::kBrief && seen == loans_ && Now() >= until) loan_ = Loan::kLong;
    } else if (due == MonotonicTime::max()) {
      wake_deputy_.Wait(mutex_);
    } else {
      wake_deputy_.WaitUntil(mutex_, due);
    }
  }
  return false;
}

}  // namespace regent::server
