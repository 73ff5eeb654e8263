// What a self-healing member needs to return to its cluster when its data is damaged or gone. There are two copies outside
// member/; --member-file-dir moves the second one out of the data directory.
//
//   file := "regent member 1\n" line* checksum            see storage/disk/checked_file.h
//         | "regent member 2\n" line* checksum            of a spare; it also has the number `called`
//   line := name " " 16 hex digits "\n"                   cluster, origin, node, incarnation, separate-log, repairs, repaired-at
//         | name " " bytes in hex "\n"                    private-key, token, history; interface (any number)
//         | "peer " 16 hex digits (" " bytes in hex)+ "\n"      ID, key and peer URLs
//         | "spare " 16 hex digits (" " bytes in hex)+ "\n"     the same
//
// Unknown lines are skipped.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"
#include "server/base/config/settings.h"
#include "server/transport/messages/known_history.h"
#include "storage/disk/files.h"

namespace regent::server {

struct MemberFile {
  enum class Role : uint8_t {
    kMember,
    kSpare,
    kCalled,  // a spare that the cluster wants as a member
  };
  Role role = Role::kMember;
  uint64_t cluster_id = 0, origin = 0, node_id = 0, incarnation = 0;
  uint64_t separate_log = 0;         // 1: the log is outside the data directory
  uint64_t repairs = 0;              // in a row, each within a day of the one before
  uint64_t repaired_at = 0;          // Unix seconds
  std::string private_key;           // the text of its file
  std::string token;                 // TokenDigest when the member last ran
  std::set<std::string> interfaces;  // through which other members have reached this one
  std::vector<api::Member> peers;    // the others, with only id, key and peer_urls
  std::vector<api::Member> spares;   // likewise; only a member knows them
  KnownHistory history;              // the latest that this node has seen
  bool operator==(const MemberFile&) const = default;
};

std::string EncodeMemberFile(const MemberFile& file);
std::optional<MemberFile> ParseMemberFile(std::string_view lines);  // nullopt: malformed

// Sets `peers`. Leaves out this member, its predecessors, and members without a key.
void SetPeers(const std::vector<api::Member>& members, MemberFile& file);

// Those that are known.
std::vector<std::string> KeysOf(const std::vector<api::Member>& members);

// A hash of the value of --join. Empty if there is none, or if its file cannot be read.
std::string TokenDigest(const Settings& settings);

// The first sound copy. nullopt: none exists. An error: the copies that exist cannot be used.
absl::StatusOr<std::optional<MemberFile>> ReadMemberFile(storage::Files& files, const Settings& settings);
// Both work on each copy that needs it, even if the other one fails. Durable on return.
absl::Status WriteMemberFile(storage::Files& files, const Settings& settings, const MemberFile& file);
absl::Status RemoveMemberFile(storage::Files& files, const Settings& settings);
// Like WriteMemberFile, but one copy is enough if the next start reads that one. Logs the error of the other.
absl::Status CommitMemberFile(storage::Files& files, const Settings& settings, const MemberFile& file);

// "PATH and PATH", for advice.
std::string MemberFilePaths(const Settings& settings);

}  // namespace regent::server
