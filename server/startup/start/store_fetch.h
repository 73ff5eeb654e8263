// Runs server/core/replica/store_copy.h during a start, with a transport and loops of its own. Destroying it ends the copy.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/core/replica/store_copy.h"
#include "server/startup/start/start_state.h"
#include "server/transport/peer/member_keys.h"

namespace regent::server {

class StoreFetch {
 public:
  // Asks the members in the member file. `why` names the damage. `done` runs on the loop of the start.
  // REQUIRES: the log is open, and stays so.
  static absl::StatusOr<std::unique_ptr<StoreFetch>> Begin(const StartState& state, const std::string& why,
                                                           uint64_t seed, StoreCopy::Done done);
  ~StoreFetch();

 private:
  explicit StoreFetch(Host& host) : loop_(host.NewLoop("copy")), disk_(host.NewLoop("copy-disk")) {}

  MemberKeys keys_;
  std::unique_ptr<TcpTransport> transport_;
  const std::unique_ptr<StoppableLoop> loop_, disk_;
  std::optional<StoreCopy> copy_;
};

}  // namespace regent::server
