#include "server/startup/restore/deferred_signals.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>

#include <array>
#include <utility>

#include "server/base/net/uninterrupted.h"

namespace regent::server {

DeferredSignals::DeferredSignals(std::function<void()> on_arrival) : stop_(eventfd(0, EFD_CLOEXEC)) {
  sigemptyset(&deferred_);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction action {};  // nohup and shells ignore some of them
    if (sigaction(number, nullptr, &action) == 0 && action.sa_handler != SIG_IGN) sigaddset(&deferred_, number);
  }
  OwnedFd arrival(signalfd(-1, &deferred_, SFD_CLOEXEC));
  if (stop_.get() < 0 || arrival.get() < 0) return;  // a signal then ends the process at once
  pthread_sigmask(SIG_BLOCK, &deferred_, &former_mask_);
  waiter_ = std::thread([this, arrival = std::move(arrival), on_arrival = std::move(on_arrival)] {
    std::array<pollfd, 2> awaited = {{{.fd = arrival.get(), .events = POLLIN}, {.fd = stop_.get(), .events = POLLIN}}};
    Uninterrupted([&] { return poll(awaited.data(), awaited.size(), -1); });
    if (awaited[0].revents != 0) on_arrival();
  });
}

bool DeferredSignals::has_arrived() const {
  sigset_t pending{};
  sigpending(&pending);
  sigandset(&pending, &pending, &deferred_);
  return sigisemptyset(&pending) == 0;
}

DeferredSignals::~DeferredSignals() {
  if (!waiter_.joinable()) return;
  eventfd_write(stop_.get(), 1);
  waiter_.join();
  pthread_sigmask(SIG_SETMASK, &former_mask_, nullptr);
}

}  // namespace regent::server
