// Both sides of the roll call (founding.h) on a machine that starts from a cluster file: CallRoll asks the listed
// machines, and WaitingPort answers them.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "server/base/config/settings.h"
#include "server/startup/start/founding.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

// The time for each answer, after this many earlier roll calls. It grows, because a slow link or a silent first name
// server may delay the answers, but must not prevent them.
std::chrono::milliseconds RollTimeout(const Settings& settings, uint64_t rolls);

// Asks all listed machines in parallel. For a spare, the answer is that of the member to which the spare refers. `done`
// runs on `loop`, which must run one task at a time.
void CallRoll(const ClusterFile& file, std::chrono::milliseconds timeout, Questions& questions, Loop& loop,
              absl::AnyInvocable<void(RollCall)> done);

// Listens on the peer port until it is destroyed, and tells every roll call that this machine has no cluster.
//
// Owner: the loop of the start.
class WaitingPort {
 public:
  // `process`: as in RollAnswer. REQUIRES: this machine has its key.
  static absl::StatusOr<std::unique_ptr<WaitingPort>> Open(const Settings& settings, const StorageParts& parts,
                                                           Metrics& metrics, std::string file_hash, uint64_t process);
  WaitingPort(std::string file_hash, uint64_t process) : file_hash_(std::move(file_hash)), process_(process) {}
  WaitingPort(const WaitingPort&) = delete;
  WaitingPort& operator=(const WaitingPort&) = delete;
  ~WaitingPort();

  const std::string& file_hash() const { return file_hash_; }
  uint64_t process() const { return process_; }
  void SetFirst(uint64_t first) { first_.store(first); }  // as in RollAnswer

 private:
  const std::string file_hash_;
  const uint64_t process_;
  std::atomic<uint64_t> first_ = 0;
  MemberKeys keys_;  // stays empty
  std::unique_ptr<TcpTransport> transport_;
};

}  // namespace regent::server
