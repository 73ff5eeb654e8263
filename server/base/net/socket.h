// Non-blocking TCP and unix sockets: listening and connecting.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

// Owns a file descriptor and closes it.
class OwnedFd {
 public:
  OwnedFd() = default;
  explicit OwnedFd(int fd) : fd_(fd) {}
  OwnedFd(OwnedFd&& other) noexcept : fd_(other.Release()) {}
  OwnedFd& operator=(OwnedFd&& other) noexcept;
  ~OwnedFd();
  int get() const { return fd_; }
  int Release();

 private:
  int fd_ = -1;
};

struct SocketAddress {
  bool is_unix = false;
  std::string host;         // IP address without brackets, "localhost", or empty for all interfaces; unix: the path
  uint16_t port = 0;        // 0: let the system choose one
  bool reuse_port = false;  // share the port with other processes that set this, too (SO_REUSEPORT)
  bool only_ipv4 = false;   // for listening: as in Go, 0.0.0.0 otherwise includes IPv6
  std::shared_ptr<OwnedFd> bound = nullptr;  // set by BindSocket; copies of the address share it
};

// Binds the address, so that an address in use is reported early, and sets the port if it was 0. Connections are
// refused until OpenListenSocket is called. A stale unix socket of an earlier server is replaced.
[[nodiscard]] absl::Status BindSocket(SocketAddress& address);
// Like BindSocket, but also listens: connections queue until they are accepted. Only a listening socket reserves the
// port, because the system may let several processes bind it.
[[nodiscard]] absl::Status ReserveSocket(SocketAddress& address);
// A second handle of a bound socket, which a temporary listener can use and close. Null if the process has too many.
std::shared_ptr<OwnedFd> ShareSocket(const SocketAddress& bound);
// Starts to listen. Binds the address first unless BindSocket or ReserveSocket has done so.
absl::StatusOr<OwnedFd> OpenListenSocket(SocketAddress& address);

// Starts to connect. The socket becomes writable when the attempt has ended; ConnectError then returns the result. The
// host must be an IP address or "localhost", because looking up a name would block.
absl::StatusOr<OwnedFd> BeginConnect(const SocketAddress& address);
// The result of connecting, after the socket has become writable; 0: connected.
int ConnectError(int fd);

// Enables TCP keep-alive: the system closes the connection if the other side is unreachable for about ten seconds.
void KeepAlive(int fd);

// Raises the process's limit on open files to the maximum allowed, as every Go program does at its start. Many systems
// default to 1024, and every connection needs a file descriptor.
void RaiseDescriptorLimit();

// How many open files the process may have before it refuses new clients. The peers and the store need the rest: if the store
// cannot open a file, the process ends.
int DescriptorsForClients();
// So many more are for probes on the clients' addresses, and again for the metrics' addresses and the control socket.
int DescriptorsInReserve();

// "127.0.0.1:2379", "[::1]:2379", or the path of a unix socket.
std::string ToText(const SocketAddress& address);

// The address of the other end of a connected socket, in the same format; "@" for a unix socket. IPv4 clients of a
// dual-stack socket appear with their IPv4 address.
std::string PeerText(int fd);
// The IP address of this end; empty for a unix socket.
std::string LocalHost(int fd);

}  // namespace regent::server
