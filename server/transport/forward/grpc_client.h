// The channels for production, with the generic client of gRPC C++. Nothing starts before the first one is opened.
//
// Threads: any. One thread of the client completes all operations.
#pragma once

#include <memory>
#include <string>

#include "server/base/runtime/mutex.h"
#include "server/base/runtime/response_memory.h"
#include "server/transport/forward/channel.h"

namespace regent::server {

class GrpcCalls;

class GrpcClient {
 public:
  explicit GrpcClient(std::shared_ptr<const ResponseMemory> memory);
  ~GrpcClient();

  // The texts of this node's files (server/base/net/self_certificate.h). The result refers to this object.
  OpenMemberChannel ToMembers(std::string certificate, std::string private_key);
  struct EtcdTls {
    std::string authorities, certificate, private_key;  // PEM; the last two may be empty
  };
  // `tls` may be null. The channel connects again by itself.
  std::shared_ptr<Channel> OpenEtcd(const SocketAddress& address, const EtcdTls* tls);

  // Ends all calls with ErrStopped, also later ones, and waits for their end.
  void Stop();

 private:
  GrpcCalls& calls();

  const std::shared_ptr<const ResponseMemory> memory_;
  Mutex mutex_;
  std::unique_ptr<GrpcCalls> calls_ ABSL_GUARDED_BY(mutex_);
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
