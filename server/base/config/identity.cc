#include "server/base/config/identity.h"

#include <openssl/sha.h>

#include <algorithm>

#include "server/base/config/url.h"

namespace regent::server {
namespace {

uint64_t FirstEightBytesOfSha1(const std::string& bytes) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest);
  uint64_t id = 0;
  for (int i = 0; i < 8; ++i) id = id << 8 | digest[i];
  return id;
}

}  // namespace

std::vector<std::string> Sorted(std::vector<std::string> urls) {
  std::sort(urls.begin(), urls.end());
  return urls;
}

absl::StatusOr<std::vector<BootstrapMember>> ParseInitialCluster(std::string_view text) {
  std::vector<BootstrapMember> members;
  while (!text.empty()) {
    const size_t comma = text.find(',');
    const std::string_view part = text.substr(0, comma);
    text.remove_prefix(comma == std::string_view::npos ? text.size() : comma + 1);
    const size_t equals = std::min(part.find('='), part.size());
    if (part.empty()) continue;
    const std::string name(part.substr(0, equals));
    const absl::StatusOr<Url> url = ParseUrl(part.substr(std::min(equals + 1, part.size())));
    if (!url.ok()) {
      return absl::InvalidArgumentError("error setting up initial cluster: " + std::string(url.status().message()));
    }
    auto member = std::find_if(members.begin(), members.end(), [&](const auto& m) { return m.name == name; });
    if (member == members.end()) member = members.insert(members.end(), BootstrapMember{name, {}});
    member->peer_urls.push_back(url->text);
  }
  return members;
}

uint64_t DeriveMemberId(std::vector<std::string> peer_urls, std::string_view cluster_token) {
  std::sort(peer_urls.begin(), peer_urls.end());
  std::string bytes;
  for (const std::string& url : peer_urls) bytes += url;
  return FirstEightBytesOfSha1(bytes + std::string(cluster_token));
}

uint64_t DeriveClusterId(std::vector<uint64_t> member_ids) {
  std::sort(member_ids.begin(), member_ids.end());
  std::string bytes;
  for (uint64_t id : member_ids) {
    for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(id >> shift & 0xff);
  }
  return FirstEightBytesOfSha1(bytes);
}

std::vector<api::Member> DeriveMembers(const std::vector<BootstrapMember>& named, std::string_view cluster_token) {
  std::vector<api::Member> members;
  for (const BootstrapMember& member : named) {
    members.push_back(
        {.id = DeriveMemberId(member.peer_urls, cluster_token), .name = member.name, .peer_urls = member.peer_urls});
  }
  std::sort(members.begin(), members.end(), [](const api::Member& a, const api::Member& b) { return a.id < b.id; });
  return members;
}

uint64_t DeriveClusterId(const std::vector<api::Member>& members) {
  std::vector<uint64_t> ids;
  for (const api::Member& member : members) ids.push_back(member.id);
  return DeriveClusterId(std::move(ids));
}

// The ID of an initial member derives from its URLs at that time. The ID of a member that was added later is random.
bool CanHaveBecome(const std::vector<BootstrapMember>& named, std::string_view cluster_token,
                   const std::vector<StoredMember>& stored, const std::set<uint64_t>& removed) {
  std::set<uint64_t> named_ids;
  size_t unknown = 0, removed_and_named = 0;
  for (const BootstrapMember& member : named) {
    const uint64_t id = DeriveMemberId(member.peer_urls, cluster_token);
    named_ids.insert(id);
    if (removed.contains(id)) {
      ++removed_and_named;
      continue;
    }
    const std::vector<std::string> urls = Sorted(member.peer_urls);
    const bool known = std::any_of(stored.begin(), stored.end(), [&](const StoredMember& other) {
      return other.id == id || Sorted(other.peer_urls) == urls;
    });
    if (!known) ++unknown;
  }
  if (unknown > removed.size() - removed_and_named) return false;
  return std::none_of(stored.begin(), stored.end(), [&](const StoredMember& member) {
    return !named_ids.contains(member.id) && member.id == DeriveMemberId(member.peer_urls, cluster_token);
  });
}

}  // namespace regent::server
