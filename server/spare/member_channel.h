// The seam for a spare's connection to one member. Production uses grpc_client.h.
//
// Threads: any.
#pragma once

#include "server/runtime/loop.h"

namespace regent::server {

class MemberChannel {
 public:
  virtual ~MemberChannel() = default;
  virtual bool is_connected() const = 0;
  virtual MonotonicTime heard() const = 0;  // its last message
};

}  // namespace regent::server
