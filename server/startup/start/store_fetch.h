// Downloads another member's store during a start, to replace this member's damaged store. The protocol is in
// server/core/replica/store_copy.h. The node does not run yet, so this class supplies what the protocol needs: a
// transport to the other members, and two loops. Destroying the object cancels the copy.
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
  // Starts the copy from one of the members that the member file (member_file.h) lists. `why` describes the damage to
  // them. `seed` must be random. `done` runs on the loop of the start; the caller then switches to the received store.
  // REQUIRES: the log is open, and stays open.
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
