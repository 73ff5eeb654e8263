#include "server/startup/restore/source_file.h"

#include <filesystem>
#include <optional>
#include <set>
#include <system_error>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/startup/restore/container.h"

namespace regent::server {
namespace {

constexpr int kNestedContainersMax = 4;
constexpr size_t kSourceCandidatesMax = 10'000;

absl::StatusOr<std::set<SourceCandidate>> FindCandidates(const std::string& container) {
  std::set<SourceCandidate> candidates;
  std::vector<std::string> names;
  uint64_t count = 0;
  REGENT_RETURN_IF_ERROR(ForEachContainedFile(container, [&](const ContainedFile& file) -> absl::Status {
    if (++count <= kListedNamesMax) names.push_back(file.name);
    std::optional<std::string> head;
    if (file.is_regular) {
      REGENT_ASSIGN_OR_RETURN(head, ReadHead(file.read));
    }
    if (auto candidate = CandidateOf(file.name, head)) candidates.insert(*std::move(candidate));
    if (candidates.size() <= kSourceCandidatesMax) return absl::OkStatus();
    return absl::InvalidArgumentError("it has more than " + std::to_string(kSourceCandidatesMax) +
                                      " possible backups. Name the one to restore");
  }));
  if (!candidates.empty()) return candidates;
  return absl::NotFoundError("there is no backup in it. It contains " +
                             (count == 0 ? "no files" : ListNames(names, count)) +
                             ". regent restore --help lists what can be restored");
}

std::string PathWithin(const std::string& container, std::string name) {
  if (name.ends_with('/')) name.pop_back();
  return name.empty() ? container : (std::filesystem::path(container) / name).string();
}

// Replaces a container by the data in it.
absl::Status EnterContainer(RestoreSource& source, const std::string& target) {
  REGENT_ASSIGN_OR_RETURN(const std::set<SourceCandidate> candidates, FindCandidates(source.path));
  REGENT_ASSIGN_OR_RETURN(const SourceChoice choice, ChooseSource(candidates));
  const SourceCandidate& chosen = choice.chosen;
  if (chosen.kind != SourceKind::kMicroK8s) {
    std::error_code ignored;
    const bool is_directory = std::filesystem::is_directory(source.path, ignored);
    const auto is_needed = [&chosen](const std::string& name) { return IsPartOf(chosen, name); };
    if (!is_directory) REGENT_RETURN_IF_ERROR(Unpack(source.path, is_needed, target));
    source.path = PathWithin(is_directory ? source.path : target, chosen.name);
  }
  source.kind = chosen.kind;
  source.inner = chosen.name;
  source.shown = PathWithin(source.shown, chosen.name);
  source.warnings.insert(source.warnings.end(), choice.warnings.begin(), choice.warnings.end());
  return absl::OkStatus();
}

absl::Status NameContainer(const absl::Status& status, const std::string& shown) {
  const std::string cause(status.message());
  if (!absl::IsDataLoss(status)) return {status.code(), "cannot restore " + shown + ": " + cause};
  return absl::DataLossError("the archive " + shown + " is damaged or incomplete: " + cause +
                             ". Copy or save it again");
}

}  // namespace

absl::StatusOr<RestoreSource> LocateSource(const std::string& path, const std::string& scratch) {
  RestoreSource source{.kind = SourceKind::kArchive, .path = path, .inner = "", .shown = path, .warnings = {}};
  if (std::error_code ignored; !std::filesystem::is_directory(path, ignored)) {
    REGENT_ASSIGN_OR_RETURN(const std::string head, ReadHeadOfFile(path));
    source.kind = KindOfFile(head).value_or(SourceKind::kSnapshot);
  }
  for (int depth = 0; source.kind == SourceKind::kArchive; ++depth) {
    const absl::Status entered = depth < kNestedContainersMax
                                     ? EnterContainer(source, scratch + "/" + std::to_string(depth))
                                     : absl::InvalidArgumentError("it is within too many archives. Unpack it first");
    if (!entered.ok()) return NameContainer(entered, source.shown);
  }
  return source;
}

}  // namespace regent::server
