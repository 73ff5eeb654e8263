// Tasks that other threads leave for the transport's thread. Shared, because a host name lookup may outlive the
// transport.
#pragma once

#include <unistd.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

struct TransportTasks {
  struct Answer {
    uint64_t id = 0;  // the connection that requested the lookup
    std::string host;
    absl::StatusOr<std::vector<std::string>> addresses;
  };

  struct AnswerToNewcomer {
    uint64_t id = 0;  // the connection of the newcomer
    std::string frame;
  };

  void Wake() const {
    const uint64_t one = 1;
    (void)!write(wake.get(), &one, sizeof one);  // fails only if a wake-up is already pending
  }

  Mutex mutex;
  std::vector<Answer> answers ABSL_GUARDED_BY(mutex);
  std::vector<AnswerToNewcomer> to_newcomers ABSL_GUARDED_BY(mutex);
  std::vector<uint64_t> go_on ABSL_GUARDED_BY(mutex);  // IDs of connections that have more to write
  OwnedFd wake;                                        // an eventfd
};

}  // namespace regent::server
