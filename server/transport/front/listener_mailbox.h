// Passes work from other threads to the listener's thread: responses of the backend, and connections whose TLS handshake
// is complete. May outlive the listener if a health check is slow.
//
// Threads: any.
#pragma once

#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "server/base/net/socket.h"
#include "server/base/net/tls_handshakes.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class ListenerMailbox {
 public:
  struct Answer {
    uint64_t connection = 0;
    HttpResponse response;
  };
  struct Secured {
    size_t address = 0;
    TlsHandshakes::Ready ready;
  };
  struct Mail {
    std::vector<Answer> answers;
    std::vector<Secured> secured;
    std::set<uint64_t> streaming;  // connections that can continue without an event of their socket
  };

  ListenerMailbox() : wake_(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) { PCHECK(wake_.get() >= 0) << "eventfd"; }

  int wake_fd() const { return wake_.get(); }  // readable: call Take

  void Wake() {
    const uint64_t one = 1;
    (void)!write(wake_.get(), &one, sizeof one);  // fails only if a wake-up is already pending
  }
  void Post(Answer answer) {
    {
      const MutexLock lock(mutex_);
      mail_.answers.push_back(std::move(answer));
    }
    Wake();
  }
  void Post(Secured secured) {
    {
      const MutexLock lock(mutex_);
      mail_.secured.push_back(std::move(secured));
    }
    Wake();
  }
  void PostStreaming(uint64_t connection) {
    {
      const MutexLock lock(mutex_);
      mail_.streaming.insert(connection);
    }
    Wake();
  }
  Mail Take() {
    uint64_t count = 0;
    (void)!read(wake_.get(), &count, sizeof count);
    const MutexLock lock(mutex_);
    return std::exchange(mail_, {});
  }

 private:
  const OwnedFd wake_;
  Mutex mutex_;
  Mail mail_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
