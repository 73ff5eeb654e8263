#include "server/startup/restore/source_choice.h"

#include <algorithm>
#include <initializer_list>

#include "absl/strings/str_join.h"
#include "server/startup/restore/container.h"
#include "server/startup/restore/microk8s_archive.h"

namespace regent::server {
namespace {

// The directory in which `name` is `tail`, such as "a/" for "a/b/c" and "b/c".
std::optional<std::string> DirectoryBefore(const std::string& name, std::initializer_list<std::string> tails) {
  for (const std::string& tail : tails) {
    if (("/" + name).ends_with("/" + tail)) return name.substr(0, name.size() - tail.size());
  }
  return std::nullopt;
}

bool BeginsWithAny(const std::string& name, const std::string& directory, std::initializer_list<std::string> prefixes) {
  return std::ranges::any_of(prefixes, [&](const std::string& prefix) { return name.starts_with(directory + prefix); });
}

bool Outranks(const SourceCandidate& one, const SourceCandidate& other) {
  if (one.kind == SourceKind::kEtcdDirectory) {
    const std::optional<std::string> k3s = DirectoryBefore(one.name, {"etcd/"});
    return k3s.has_value() && BeginsWithAny(other.name, *k3s, {"state.db", "snapshots/", "etcd-"});
  }
  const std::optional<std::string> k0s = DirectoryBefore(one.name, {"etcd-snapshot.db", "kine-state-backup.db"});
  return k0s.has_value() && other.kind == SourceKind::kArchive &&
         BeginsWithAny(other.name, *k0s, {"images/", "manifests/", "helmhome/"});
}

std::vector<std::string> WarningsAbout(const SourceCandidate& chosen, std::vector<std::string> names) {
  if (chosen.name.ends_with(".migrated"))
    return {"k3s stopped using " + chosen.name + " when it moved to etcd. All later writes are missing"};
  std::erase(names, chosen.name);
  if (chosen.kind != SourceKind::kEtcdDirectory || names.empty() || chosen.name.empty()) return {};
  return {"etcd's data directory " + chosen.name + " was restored, and not " + ListNames(names, names.size()) +
          ". To restore one of these instead, name it"};
}

}  // namespace

std::optional<SourceKind> KindOfFile(std::string_view head) {
  constexpr size_t kBoltMagicAt = 16;
  if (head.size() > kBoltMagicAt && head.substr(kBoltMagicAt).starts_with("\xed\xda\x0c\xed"))
    return SourceKind::kSnapshot;
  if (head.starts_with("SQLite format 3")) return SourceKind::kKine;
  return IsArchive(head) ? std::optional(SourceKind::kArchive) : std::nullopt;
}

std::optional<SourceCandidate> CandidateOf(const std::string& name, const std::optional<std::string>& head) {
  const std::string directory = name.substr(0, name.rfind('/') + 1);
  const std::string file = name.substr(directory.size());
  if (const auto etcd = DirectoryBefore(directory, {"member/snap/", "member/wal/"}))
    return SourceCandidate{*etcd, SourceKind::kEtcdDirectory};
  // The link may lead to another disk. In bin/, it leads to the program.
  if (!head.has_value() && file == "etcd" && !DirectoryBefore(directory, {"bin/"}).has_value())
    return SourceCandidate{name + "/", SourceKind::kEtcdDirectory};
  if (!head.has_value() && file == "member") return SourceCandidate{directory, SourceKind::kEtcdDirectory};
  if (MicroK8sFileNumber(file).has_value()) return SourceCandidate{directory, SourceKind::kMicroK8s};
  if (head.has_value() && head->starts_with("regent backup\n")) return SourceCandidate{directory, SourceKind::kBackups};
  if (const std::optional<SourceKind> kind = KindOfFile(head.value_or(""))) return SourceCandidate{name, *kind};
  if (file == "state.db" || file == "kine-state-backup.db") return SourceCandidate{name, SourceKind::kKine};
  if (file == "etcd-snapshot.db") return SourceCandidate{name, SourceKind::kSnapshot};
  return std::nullopt;
}

bool IsPartOf(const SourceCandidate& candidate, const std::string& name) {
  const std::string& top = candidate.name;
  switch (candidate.kind) {
    case SourceKind::kSnapshot:
    case SourceKind::kArchive:
      return name == top;
    case SourceKind::kKine:
      return name == top || name == top + "-wal" || name == top + "-journal";
    case SourceKind::kEtcdDirectory:
      return (top + "member/snap/db/").starts_with(name + "/") || name == top + "member/identity" ||
             (name.starts_with(top + "member/wal/") && name.ends_with(".wal"));
    case SourceKind::kMicroK8s:
    case SourceKind::kBackups:
      break;
  }
  return name.starts_with(top);
}

absl::StatusOr<SourceChoice> ChooseSource(const std::set<SourceCandidate>& candidates) {
  std::vector<std::string> names;
  names.reserve(candidates.size());
  for (const SourceCandidate& one : candidates) names.push_back(one.name.empty() ? "./" : one.name);
  for (const SourceCandidate& one : candidates) {
    const auto yields = [&one](const SourceCandidate& other) { return other == one || Outranks(one, other); };
    if (std::ranges::all_of(candidates, yields)) return SourceChoice{one, WarningsAbout(one, names)};
  }
  return absl::InvalidArgumentError("it has " + std::to_string(names.size()) +
                                    " possible backups: " + ListNames(names, names.size()) +
                                    ". Name the one to restore; if it is in an archive, unpack it first");
}

std::string ListNames(std::vector<std::string> names, uint64_t count) {
  names.resize(std::min(names.size(), kListedNamesMax));
  const std::string rest = count > names.size() ? " and " + std::to_string(count - names.size()) + " more" : "";
  return absl::StrJoin(names, ", ") + rest;
}

}  // namespace regent::server
