#include "server/startup/restore/microk8s_archive.h"

#include <array>
#include <charconv>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/startup/restore/container.h"

namespace regent::server {
namespace {

using KeysByNumber = std::map<uint64_t, std::string>;

constexpr uint64_t kAllKeysBytesMax = 512 << 20;

// kube-apiserver creates these keys at its start. The backup has no count, but the migrator writes the keys in ascending or
// descending order, and these are near both ends.
constexpr std::array<std::string_view, 3> kWellKnownKeys = {"/registry/apiregistration.k8s.io/apiservices/v1.",
                                                            "/registry/namespaces/kube-system",
                                                            "/registry/services/specs/default/kubernetes"};

int64_t TimeToLive(std::string_view key) {
  if (key.starts_with("/registry/events/")) return 300;
  if (key.starts_with("/registry/masterleases/") || key.starts_with("/registry/peerserverleases/")) return 15;
  return 0;
}

absl::Status ForEachNumberedFile(const std::string& container, const std::string& directory, std::string_view extension,
                                 absl::FunctionRef<absl::Status(uint64_t number, std::string content)> visit) {
  std::vector<char> buffer(1 << 16);
  return ForEachContainedFile(container, [&](const ContainedFile& file) -> absl::Status {
    if (!file.name.starts_with(directory) || !file.name.ends_with(extension)) return absl::OkStatus();
    const std::optional<uint64_t> number = MicroK8sFileNumber(file.name.substr(directory.size()));
    if (!number.has_value()) return absl::OkStatus();
    if (!file.is_regular) return absl::DataLossError(file.name + " is not a regular file");
    std::string content;
    for (size_t size = buffer.size(); size == buffer.size();) {
      REGENT_ASSIGN_OR_RETURN(size, file.read(buffer));
      if (file.bytes > api::kMaxRequestBytesMax || content.size() + size > api::kMaxRequestBytesMax)
        return absl::DataLossError(file.name + " is larger than 128 MiB");
      content.append(buffer.data(), size);
    }
    return visit(*number, std::move(content));
  });
}

absl::StatusOr<KeysByNumber> ReadKeyFiles(const std::string& container, const std::string& directory) {
  KeysByNumber keys;
  uint64_t bytes = 0;
  REGENT_RETURN_IF_ERROR(ForEachNumberedFile(container, directory, ".key", [&](uint64_t number, std::string key) {
    bytes += key.size();
    if (bytes > kAllKeysBytesMax) return absl::DataLossError("its keys alone are larger than 512 MiB");
    if (keys.emplace(number, std::move(key)).second) return absl::OkStatus();
    return absl::DataLossError("it contains " + std::to_string(number) + ".key twice");
  }));
  return keys;
}

absl::Status CheckKeyFiles(const KeysByNumber& keys, KeyImport& import, std::vector<std::string>& warnings) {
  std::set<std::string_view> seen;
  for (const auto& [number, key] : keys) {
    if (number != seen.size()) return absl::DataLossError(std::to_string(seen.size()) + ".key is missing");
    if (!seen.insert(key).second)
      return absl::DataLossError("it contains the key of " + std::to_string(number) + ".key twice");
  }
  std::vector<std::string> missing;
  for (const std::string_view key : kWellKnownKeys) {
    if (!seen.contains(key)) missing.emplace_back(key);
  }
  if (missing.empty()) return absl::OkStatus();
  import.MarkIncomplete();
  warnings.push_back("the backup is probably incomplete: it lacks keys that every Kubernetes cluster has (" +
                     absl::StrJoin(missing, ", ") +
                     "). microk8s dbctl backup reports success even if its migrator was killed. Make a new backup, "
                     "and restore that one");
  return absl::OkStatus();
}

}  // namespace

std::optional<uint64_t> MicroK8sFileNumber(std::string_view name) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  const std::string_view extension(end, name.data() + name.size());
  return error == std::errc() && (extension == ".key" || extension == ".data") ? std::optional(number) : std::nullopt;
}

absl::StatusOr<int64_t> ReadMicroK8sArchive(const std::string& container, const std::string& directory,
                                            KeyImport& import, std::vector<std::string>& warnings) {
  REGENT_ASSIGN_OR_RETURN(KeysByNumber keys, ReadKeyFiles(container, directory));
  REGENT_RETURN_IF_ERROR(CheckKeyFiles(keys, import, warnings));
  int64_t revision = kMicroK8sRevision;
  const auto add = [&](uint64_t number, const std::string& value) {
    const KeysByNumber::node_type key = keys.extract(number);
    if (key.empty()) return absl::DataLossError(std::to_string(number) + ".data has no key, or is there twice");
    ++revision;
    return import.Add({key.mapped(), value, revision, revision, TimeToLive(key.mapped())});
  };
  REGENT_RETURN_IF_ERROR(ForEachNumberedFile(container, directory, ".data", add));
  if (!keys.empty()) return absl::DataLossError(std::to_string(keys.begin()->first) + ".data is missing");
  return revision;
}

}  // namespace regent::server
