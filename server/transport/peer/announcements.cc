#include "server/transport/peer/announcements.h"

#include <optional>
#include <utility>

#include "glog/logging.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr int kAnnouncementsReadMax = 256;  // in one call
constexpr size_t kHostsMax = 4;             // of one member

std::string AnnouncementOf(const api::Member& member) { return "REGENT HERE 1\n" + member.key; }

}  // namespace

void Announcements::Open(const Settings& settings, Host& host) {
  if (!settings.advertises_own_address || !settings.local_announcements || !IsKeyed(settings)) return;
  absl::StatusOr<std::unique_ptr<BroadcastSocket>> opened = host.OpenBroadcasts(settings.listen_peer_urls.front().port);
  LOG_IF(WARNING, !opened.ok()) << "this node cannot find the members if all addresses change: " << opened.status();
  if (opened.ok()) socket_ = *std::move(opened);
}

void Announcements::Send(const api::Member& own, const std::set<std::string>& interfaces) {
  if (socket_ == nullptr) return;
  for (const std::string& interface : interfaces) socket_->Send(interface, AnnouncementOf(own));
}

Announcements::Hosts Announcements::Receive(const std::vector<api::Member>& members) {
  Hosts hosts;
  for (int i = 0; socket_ != nullptr && i < kAnnouncementsReadMax; ++i) {
    const std::optional<BroadcastSocket::Datagram> heard = socket_->Receive();
    if (!heard.has_value()) break;
    for (const api::Member& member : members) {
      if (member.key.empty() || heard->bytes != AnnouncementOf(member)) continue;
      if (hosts[member.id].size() < kHostsMax) hosts[member.id].insert(heard->from);
    }
  }
  return hosts;
}

}  // namespace regent::server
