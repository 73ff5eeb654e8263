// Chooses what `regent restore` restores from a *container*: a directory or an archive file (container.h). A container,
// such as a copy of a server's whole directory, may hold several databases or backups, which are the *candidates*.
//
// These pure functions never guess which of two candidates is newer. A candidate *outranks* another, and is chosen
// instead, only if a Kubernetes distribution's layout shows which of them counts:
//
//   k3s, RKE2   etcd/member/ outranks state.db*, snapshots/ and etcd-*/ beside it, as the server prefers etcd's data
//   k0s         etcd-snapshot.db and kine-state-backup.db outrank the archives in images/, manifests/ and helmhome/
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

enum class SourceKind : uint8_t {
  // Files:
  kSnapshot,  // a snapshot in etcd's format
  kKine,      // kine's SQLite database (kine_file.h)
  kArchive,   // a nested container, such as a zip file
  // Directories:
  kEtcdDirectory,  // etcd's data directory, with member/snap/db and member/wal
  kMicroK8s,       // a backup of MicroK8s (microk8s_archive.h)
  kBackups,        // the backup directory of one Regent member
};

struct SourceCandidate {
  std::string name;  // the path in the container; for a directory, it is empty or ends with a slash
  SourceKind kind = SourceKind::kSnapshot;

  auto operator<=>(const SourceCandidate&) const = default;
};

struct SourceChoice {
  SourceCandidate chosen;
  std::vector<std::string> warnings;
};

// Recognises a file's format by `head`, its first bytes. nullopt: the format is unknown.
std::optional<SourceKind> KindOfFile(std::string_view head);

// The candidate to which the file `name` belongs, if any. `head` is the file's first bytes, or nullopt for a link. A
// file with a well-known name counts whatever its content is, so that damaged or missing data leads to an error instead
// of the restore of an older candidate.
std::optional<SourceCandidate> CandidateOf(const std::string& name, const std::optional<std::string>& head);

// Whether restoring the candidate needs this file.
bool IsPartOf(const SourceCandidate& candidate, const std::string& name);

// Returns the candidate that outranks all others. If there is none, InvalidArgument lists the candidates. REQUIRES:
// `candidates` is not empty.
absl::StatusOr<SourceChoice> ChooseSource(const std::set<SourceCandidate>& candidates);

// ListNames formats up to kListedNamesMax names for a message, such as "a, b and 7 more". `names` are the first of
// `count` names.
inline constexpr size_t kListedNamesMax = 12;
std::string ListNames(std::vector<std::string> names, uint64_t count);

}  // namespace regent::server
