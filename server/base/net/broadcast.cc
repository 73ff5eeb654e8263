#include "server/base/net/broadcast.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "server/base/net/socket.h"
#include "server/base/runtime/system_error.h"

namespace regent::server {
namespace {

class UdpBroadcasts final : public BroadcastSocket {
 public:
  UdpBroadcasts(OwnedFd fd, uint16_t port) : fd_(std::move(fd)), port_(port) {}

  void Send(const std::string& interface, const std::string& bytes) override;
  std::optional<Datagram> Receive() override;

 private:
  const OwnedFd fd_;
  const uint16_t port_;
};

void UdpBroadcasts::Send(const std::string& interface, const std::string& bytes) {
  const in_pktinfo way{.ipi_ifindex = static_cast<int>(if_nametoindex(interface.c_str()))};
  if (way.ipi_ifindex == 0) return;
  sockaddr_in all{.sin_family = AF_INET, .sin_port = htons(port_), .sin_addr = {INADDR_BROADCAST}};
  iovec data{const_cast<char*>(bytes.data()), bytes.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof way)> control{};
  const msghdr message{.msg_name = &all,
                       .msg_namelen = sizeof all,
                       .msg_iov = &data,
                       .msg_iovlen = 1,
                       .msg_control = control.data(),
                       .msg_controllen = control.size()};
  cmsghdr* const header = CMSG_FIRSTHDR(&message);
  header->cmsg_level = IPPROTO_IP;
  header->cmsg_type = IP_PKTINFO;
  header->cmsg_len = CMSG_LEN(sizeof way);
  std::memcpy(CMSG_DATA(header), &way, sizeof way);
  sendmsg(fd_.get(), &message, 0);
}

std::optional<BroadcastSocket::Datagram> UdpBroadcasts::Receive() {
  std::array<char, kBytesMax> bytes;
  sockaddr_in sender{};
  socklen_t sender_bytes = sizeof sender;
  const ssize_t size =
      recvfrom(fd_.get(), bytes.data(), bytes.size(), 0, reinterpret_cast<sockaddr*>(&sender), &sender_bytes);
  if (size < 0) return std::nullopt;
  std::array<char, INET_ADDRSTRLEN> from{};
  inet_ntop(AF_INET, &sender.sin_addr, from.data(), from.size());
  return Datagram{{bytes.data(), static_cast<size_t>(size)}, from.data()};
}

}  // namespace

absl::StatusOr<std::unique_ptr<BroadcastSocket>> BroadcastSocket::Open(uint16_t port) {
  OwnedFd fd(socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int on = 1;
  const sockaddr_in any{.sin_family = AF_INET, .sin_port = htons(port)};
  if (fd.get() < 0 || setsockopt(fd.get(), SOL_SOCKET, SO_BROADCAST, &on, sizeof on) != 0 ||
      bind(fd.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) != 0) {
    return absl::UnavailableError("listen udp :" + std::to_string(port) + ": " + SystemError(errno));
  }
  return std::make_unique<UdpBroadcasts>(std::move(fd), port);
}

}  // namespace regent::server
