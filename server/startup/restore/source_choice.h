// Pure functions that decide which data in a container (container.h) is restored. They never guess which of two candidates
// is newer. One candidate outranks another only in the layouts that a distribution defines:
//
//   k3s, RKE2   etcd/member/ outranks state.db*, snapshots/ and etcd-*/ beside it: the server uses etcd if it has data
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
  kSnapshot,
  kKine,     // kine_file.h
  kArchive,  // a further container
  // Directories:
  kEtcdDirectory,  // has member/snap/db and member/wal
  kMicroK8s,       // microk8s_archive.h
  kBackups,        // of one member of Regent
};

struct SourceCandidate {
  std::string name;  // in the container. That of a directory is empty or ends with a slash
  SourceKind kind = SourceKind::kSnapshot;

  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 objects to the comparison that the compiler generates.
  auto operator<=>(const SourceCandidate&) const = default;
};

struct SourceChoice {
  SourceCandidate chosen;
  std::vector<std::string> warnings;
};

// `head`: the first bytes of the file.
std::optional<SourceKind> KindOfFile(std::string_view head);

// The candidate that a file belongs to. `head` is nullopt for a link. Well-known names count whatever their content is, so
// that damaged or missing data leads to an error instead of an older candidate.
std::optional<SourceCandidate> CandidateOf(const std::string& name, const std::optional<std::string>& head);

// Whether restoring the candidate needs this file.
bool IsPartOf(const SourceCandidate& candidate, const std::string& name);

// REQUIRES: there is a candidate. InvalidArgument names the candidates if several remain.
absl::StatusOr<SourceChoice> ChooseSource(const std::set<SourceCandidate>& candidates);

// For example "a, b and 7 more". `names` are the first of `count` names.
inline constexpr size_t kListedNamesMax = 12;
std::string ListNames(std::vector<std::string> names, uint64_t count);

}  // namespace regent::server
