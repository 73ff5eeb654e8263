#include "server/transport/peer/hello.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "server/transport/peer/frame.h"
#include "storage/disk/formats.h"
#include "storage/disk/log_bytes.h"
#include "storage/disk/row_reader.h"
#include "storage/state/command.h"

namespace regent::server {
namespace {

constexpr std::string_view kMagic = "REGENT PEER\n";
constexpr size_t kNumbersBytes = 2 + 2 + 1 + 3 * 8;
constexpr size_t kSenderBytes = 8 + 1 + 3 * 8;  // after the URLs
constexpr size_t kLogEndBytes = 2 * sizeof(uint64_t);
constexpr size_t kUrlNumbersBytes = 1 + 2 + 2;
constexpr uint8_t kSecureFlag = 1, kUnixFlag = 2;

void AppendU16(std::string& out, uint16_t value) {
  out.push_back(static_cast<char>(value & 0xff));
  out.push_back(static_cast<char>(value >> 8));
}

uint16_t GetU16(std::string_view bytes) {
  return static_cast<uint16_t>(static_cast<uint8_t>(bytes[0]) | static_cast<uint8_t>(bytes[1]) << 8);
}

void AppendUrls(std::string& out, const std::vector<PeerUrl>& urls) {
  const size_t count_at = out.size();
  out.push_back(0);
  for (const PeerUrl& url : urls) {
    const std::string& host = url.address.host;
    if (host.size() > kHelloHostBytesMax || static_cast<size_t>(out[count_at]) == kHelloUrlsMax) continue;
    ++out[count_at];
    out.push_back(static_cast<char>((url.secure ? kSecureFlag : 0) | (url.address.is_unix ? kUnixFlag : 0)));
    AppendU16(out, url.address.port);
    AppendU16(out, static_cast<uint16_t>(host.size()));
    out += host;
  }
}

// Removes the URLs from the front of `bytes`.
absl::StatusOr<std::vector<PeerUrl>> TakeUrls(std::string_view& bytes) {
  std::vector<PeerUrl> urls;
  if (bytes.empty()) return absl::InvalidArgumentError("truncated hello");
  const auto count = static_cast<uint8_t>(bytes[0]);
  bytes.remove_prefix(1);
  if (count > kHelloUrlsMax) return absl::InvalidArgumentError("too many URLs in the hello");
  for (int i = 0; i < count; ++i) {
    if (bytes.size() < kUrlNumbersBytes) return absl::InvalidArgumentError("truncated URL in the hello");
    const auto flags = static_cast<uint8_t>(bytes[0]);
    const uint16_t port = GetU16(bytes.substr(1));
    const size_t length = GetU16(bytes.substr(3));
    bytes.remove_prefix(kUrlNumbersBytes);
    if (length > kHelloHostBytesMax || length > bytes.size()) {
      return absl::InvalidArgumentError("truncated URL in the hello");
    }
    urls.push_back(
        {.secure = (flags & kSecureFlag) != 0,
         .address = {.is_unix = (flags & kUnixFlag) != 0, .host = std::string(bytes.substr(0, length)), .port = port}});
    bytes.remove_prefix(length);
  }
  return urls;
}

void AppendU64(std::string& out, uint64_t value) {
  char bytes[8];
  storage::PutU64(bytes, value);
  out.append(bytes, sizeof bytes);
}

absl::StatusOr<std::vector<api::Member>> DecodeMemberCommand(std::string_view bytes) {
  absl::StatusOr<storage::Command> command = storage::DecodeCommand(bytes);
  if (!command.ok()) return absl::InvalidArgumentError("malformed member list");
  auto* bootstrap = std::get_if<api::MemberBootstrapRequest>(&command->body);
  if (bootstrap == nullptr) return absl::InvalidArgumentError("the member list contains another command");
  return std::move(bootstrap->members);
}

}  // namespace

std::string EncodeHello(const Hello& hello) {
  std::string frame = BeginFrame(FrameKind::kHello);
  frame += kMagic;
  AppendU16(frame, hello.version_min);
  AppendU16(frame, hello.version_max);
  frame.push_back(static_cast<char>(hello.lane));
  AppendU64(frame, hello.cluster_id ^ hello.origin);
  AppendU64(frame, hello.from.value);
  AppendU64(frame, hello.to.value);
  AppendUrls(frame, hello.urls);
  AppendU64(frame, hello.incarnation);
  frame.push_back(static_cast<char>(hello.command_format));
  AppendU64(frame, hello.last_index.value);
  AppendU64(frame, hello.process);
  AppendU64(frame, hello.origin);
  EndFrame(frame);
  return frame;
}

std::string EncodeWelcome(const Welcome& welcome) {
  std::string frame = BeginFrame(FrameKind::kWelcome);
  AppendU16(frame, welcome.version);
  frame.push_back(static_cast<char>(welcome.command_format));
  EndFrame(frame);
  return frame;
}

std::string EncodeRefusal(const Refusal& refusal) {
  std::string frame = BeginFrame(FrameKind::kRefusal);
  frame.push_back(static_cast<char>(refusal.reason));
  if (refusal.reason == RefusalReason::kRecovered) {
    AppendU64(frame, refusal.continued_from.term.value);
    AppendU64(frame, refusal.continued_from.index.value);
  }
  frame += refusal.text.substr(0, kHelloBytesMax - 2 - kLogEndBytes);
  EndFrame(frame);
  return frame;
}

std::string EncodeKeyedMembers(const ClusterMembers& all) {
  std::string frame = BeginFrame(all.origin == 0 ? FrameKind::kKeyedMembers : FrameKind::kRestoredMembers);
  if (all.origin != 0) AppendU64(frame, all.origin);
  api::AppendVarint(frame, all.cluster_id);
  api::AppendVarint(frame, all.members.size());
  std::vector<api::Member> unkeyed = all.members;
  for (api::Member& member : unkeyed) {
    api::AppendVarint(frame, member.key.size());
    frame += std::exchange(member.key, "");
  }
  frame += storage::EncodeCommand({.body = api::MemberBootstrapRequest{.members = std::move(unkeyed)}});
  EndFrame(frame);
  return frame;
}

absl::StatusOr<ClusterMembers> DecodeKeyedMembers(std::string_view payload) {
  storage::RowReader reader(payload);
  const uint64_t cluster_id = reader.Varint();
  std::vector<std::string> keys;
  for (uint64_t left = reader.Varint(); left > 0 && !reader.malformed(); --left) keys.emplace_back(reader.Text());
  if (reader.malformed()) return absl::InvalidArgumentError("truncated member list");
  REGENT_ASSIGN_OR_RETURN(std::vector<api::Member> members, DecodeMemberCommand(reader.rest()));
  if (members.size() != keys.size()) return absl::InvalidArgumentError("a member list with a wrong number of keys");
  for (size_t i = 0; i < keys.size(); ++i) members[i].key = std::move(keys[i]);
  return ClusterMembers{.cluster_id = cluster_id, .members = std::move(members)};
}

absl::StatusOr<ClusterMembers> DecodeRestoredMembers(std::string_view payload) {
  if (payload.size() < sizeof(uint64_t)) return absl::InvalidArgumentError("truncated member list");
  REGENT_ASSIGN_OR_RETURN(ClusterMembers all, DecodeKeyedMembers(payload.substr(sizeof(uint64_t))));
  all.origin = storage::GetU64(payload.data());
  return all;
}

absl::StatusOr<Hello> DecodeHello(std::string_view payload) {
  if (payload.substr(0, kMagic.size()) != kMagic)
    return absl::InvalidArgumentError("the hello does not start with the protocol's name");
  payload.remove_prefix(kMagic.size());
  if (payload.size() < kNumbersBytes) return absl::InvalidArgumentError("truncated hello");
  Hello hello{.version_min = GetU16(payload),
              .version_max = GetU16(payload.substr(2)),
              .lane = static_cast<Lane>(payload[4]),
              .cluster_id = storage::GetU64(payload.data() + 5),
              .from = {storage::GetU64(payload.data() + 13)},
              .to = {storage::GetU64(payload.data() + 21)},
              .urls = {},
              .command_format = 1,
              .last_index = {}};
  if (hello.version_min > hello.version_max)
    return absl::InvalidArgumentError("the hello has an empty range of versions");
  if (hello.from == raft::kNobody && hello.lane != Lane::kMembers && hello.lane != Lane::kJoin)
    return absl::InvalidArgumentError("the hello has no sender");
  if (hello.version_max < kPeerVersionMin) return hello;  // enough to tell the sender why it is refused
  payload.remove_prefix(kNumbersBytes);
  REGENT_ASSIGN_OR_RETURN(hello.urls, TakeUrls(payload));
  if (payload.size() < kSenderBytes) return absl::InvalidArgumentError("truncated hello");
  hello.incarnation = storage::GetU64(payload.data());
  hello.command_format = static_cast<uint8_t>(payload[8]);
  hello.last_index = {storage::GetU64(payload.data() + 9)};
  hello.process = storage::GetU64(payload.data() + 17);
  hello.origin = storage::GetU64(payload.data() + 25);
  hello.cluster_id ^= hello.origin;
  return hello;
}

absl::StatusOr<Welcome> DecodeWelcome(std::string_view payload) {
  if (payload.size() < 3) return absl::InvalidArgumentError("truncated welcome");
  const uint16_t version = GetU16(payload);
  if (version < kPeerVersionMin || version > kPeerVersionMax) {
    return absl::InvalidArgumentError("the welcome names version " + std::to_string(version) +
                                      ", which this member did not offer");
  }
  return Welcome{.version = version, .command_format = static_cast<uint8_t>(payload[2])};
}

Refusal DecodeRefusal(std::string_view payload) {
  if (payload.empty()) return {};
  Refusal refusal{.reason = static_cast<RefusalReason>(payload[0]), .text = {}};
  payload.remove_prefix(1);
  if (refusal.reason == RefusalReason::kRecovered) {
    if (payload.size() < kLogEndBytes) return {};
    refusal.continued_from.term.value = storage::GetU64(payload.data());
    refusal.continued_from.index.value = storage::GetU64(payload.data() + sizeof(uint64_t));
    payload.remove_prefix(kLogEndBytes);
  }
  refusal.text = payload;
  return refusal;
}

std::optional<uint16_t> CommonVersion(const Hello& hello) {
  const uint16_t version = std::min(hello.version_max, kPeerVersionMax);
  if (version < std::max(hello.version_min, kPeerVersionMin)) return std::nullopt;
  return version;
}

}  // namespace regent::server
