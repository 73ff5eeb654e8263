// Creates the client connections (channel.h) over which a node forwards calls in production: to members of its cluster,
// or to the etcd that a live migration replaces. It uses the generic client of gRPC C++, which passes encoded messages
// through. Neither gRPC nor a thread starts before the first channel is opened.
//
// Threads: any. One thread, which this object owns, completes the operations of all channels.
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
  // `memory` is the node's budget for responses, which forwarded streams respect.
  explicit GrpcClient(std::shared_ptr<const ResponseMemory> memory);
  ~GrpcClient();

  // Returns a factory for channels to members, which refers to this object. The arguments are the contents of this
  // node's PEM files (server/base/net/self_certificate.h), with which the node authenticates itself.
  OpenMemberChannel ToMembers(std::string certificate, std::string private_key);
  struct EtcdTls {
    std::string authorities, certificate, private_key;  // in PEM; the last two may be empty
  };
  // Opens a channel to an etcd server. If `tls` is null, the channel is not encrypted. The channel reconnects by
  // itself.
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
