// The *member file* lets a node of a self-healing cluster rejoin when its data is damaged or gone. The file holds the
// node's IDs, its private key, and the addresses of the other members. A *spare*, a node without data, finds its
// cluster with this file, too.
//
// There are two copies, both outside the folder member/ that holds the data. --member-file-dir moves the second copy
// out of the data directory.
//
//   file := "regent member 1\n" line* checksum       see storage/disk/checked_file.h
//         | "regent member 2\n" line* checksum       a spare's file; its line `called` is 1 for Role::kCalled
//   line := name " " 16 hex digits "\n"              cluster, origin, node, incarnation, separate-log, repairs,
//                                                    repaired-at
//         | name " " bytes in hex "\n"               private-key, token, history; interface (any number)
//         | "peer " 16 hex digits (" " bytes in hex)+ "\n"      a member's ID, key and peer URLs
//         | "spare " 16 hex digits (" " bytes in hex)+ "\n"     a spare's ID, key and peer URLs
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
  // A restored cluster may have the same IDs as the original, so `origin` identifies the restored data (0: none).
  // `incarnation` is a random number that identifies the data directory, so that peers notice when it was replaced.
  uint64_t cluster_id = 0, origin = 0, node_id = 0, incarnation = 0;
  uint64_t separate_log = 0;         // 1: the log is outside the data directory
  uint64_t repairs = 0;              // the number of repairs in a row, each within a day of the one before
  uint64_t repaired_at = 0;          // the time of the last repair, in Unix seconds
  std::string private_key;           // the contents of the node's key file
  std::string token;                 // the TokenDigest when the node last ran, to recognise a new token
  std::set<std::string> interfaces;  // the network interfaces through which members have reached this node
  std::vector<api::Member> peers;    // the other members, with only id, key and peer_urls
  std::vector<api::Member> spares;   // the spares, with the same fields; only in a member's file
  KnownHistory history;              // the latest change of the members seen here, to detect a split brain
  bool operator==(const MemberFile&) const = default;
};

// Both convert the file's lines, without the checksum.
std::string EncodeMemberFile(const MemberFile& file);
std::optional<MemberFile> ParseMemberFile(std::string_view lines);  // nullopt: malformed

// Sets `file.peers` from `members`. Leaves out this member, its predecessors (the same key under a former ID), and
// members without a key.
void SetPeers(const std::vector<api::Member>& members, MemberFile& file);

// The keys of those members that have one.
std::vector<std::string> KeysOf(const std::vector<api::Member>& members);

// A hash of the value of --join. Empty if there is none, or if its file cannot be read.
std::string TokenDigest(const Settings& settings);

// Returns the first intact copy. nullopt: no copy exists. An error: the copies that exist cannot be used.
absl::StatusOr<std::optional<MemberFile>> ReadMemberFile(storage::Files& files, const Settings& settings);
// These two write or remove both copies, but skip a copy that is already as it should be. If one copy fails, they still
// try the other, and return the error. The change is durable on return.
absl::Status WriteMemberFile(storage::Files& files, const Settings& settings, const MemberFile& file);
absl::Status RemoveMemberFile(storage::Files& files, const Settings& settings);
// Like WriteMemberFile, but also succeeds if only one copy was written, provided that the next start reads that copy.
// The other copy's error is then only logged.
absl::Status CommitMemberFile(storage::Files& files, const Settings& settings, const MemberFile& file);

// The paths of both copies as "PATH and PATH", for messages to the operator.
std::string MemberFilePaths(const Settings& settings);

}  // namespace regent::server
