#include "server/transport/peer/address_rules.h"

#include <algorithm>

namespace regent::server {
namespace {

bool FollowsAddress(const Settings& settings, size_t url) {
  return settings.advertises_own_address && settings.initial_advertise_peer_urls[url] != settings.listen_peer_urls[url];
}

}  // namespace

std::string ChooseAddress(const AddressFacts& facts) {
  if (!facts.wanted.empty()) return facts.wanted;
  if (facts.is_alone && !facts.by_default_route.empty()) return facts.by_default_route;
  std::string chosen = facts.published;
  for (const std::string& address : facts.reached) {
    if (!facts.local.contains(address)) continue;
    chosen = address;
    if (chosen == facts.published) break;
  }
  return chosen;
}

std::set<std::string> ChooseCards(const std::set<std::string>& remembered, const std::string& published,
                                  const std::vector<CardAddress>& all, bool is_late) {
  std::set<std::string> cards;
  for (const CardAddress& one : all) {
    if (!IsIpv6(one.address) && (remembered.contains(one.card) || one.address == published)) cards.insert(one.card);
  }
  if (!FindAddress(published, all).empty() || (!cards.empty() && !is_late)) return cards;
  for (const CardAddress& one : Candidates(all)) {
    if (!IsIpv6(one.address)) cards.insert(one.card);
  }
  return cards;
}

std::vector<std::string> PeerUrlsAt(const Settings& settings, const std::string& host,
                                    const std::vector<api::Member>& others) {
  std::vector<std::string> texts;
  for (size_t i = 0; i < settings.initial_advertise_peer_urls.size(); ++i) {
    const Url& url = settings.initial_advertise_peer_urls[i];
    std::string& text = texts.emplace_back(url.text);
    if (host.empty() || !FollowsAddress(settings, i)) continue;
    text = Url::Tcp(url.scheme, IsIpv6(host) ? "[" + host + "]" : host, url.port).text;
    const auto has_it = [&text](const api::Member& other) {
      return std::count(other.peer_urls.begin(), other.peer_urls.end(), text) > 0;
    };
    while (std::any_of(others.begin(), others.end(), has_it)) text.insert(text.rfind(':') + 1, "0");
  }
  return texts;
}

std::string OwnHostIn(const Settings& settings, const std::vector<std::string>& peer_urls) {
  for (size_t i = 0; i < std::min(peer_urls.size(), settings.initial_advertise_peer_urls.size()); ++i) {
    if (FollowsAddress(settings, i)) return ParseUrl(peer_urls[i]).value_or(Url()).host;
  }
  return "";
}

}  // namespace regent::server
