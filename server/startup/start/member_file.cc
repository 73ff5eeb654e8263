#include "server/startup/start/member_file.h"

#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/base/config/join_address.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/healing/controller/join_secret.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/disk/sync_ancestors.h"

namespace regent::server {
namespace {

constexpr std::pair<const char*, uint64_t MemberFile::*> kNumbers[] = {{"cluster", &MemberFile::cluster_id},
                                                                       {"origin", &MemberFile::origin},
                                                                       {"node", &MemberFile::node_id},
                                                                       {"incarnation", &MemberFile::incarnation},
                                                                       {"separate-log", &MemberFile::separate_log},
                                                                       {"repairs", &MemberFile::repairs},
                                                                       {"repaired-at", &MemberFile::repaired_at}};

struct CopyPlace {
  std::string folder, name;
  std::string path() const { return layout::In(folder, name); }
};

std::array<CopyPlace, 2> CopyPlaces(const Settings& settings) {
  const std::string data_dir = DataDirectory(settings);
  return {{{data_dir, layout::kMemberFiles[0]},
           {settings.member_file_dir.empty() ? data_dir : settings.member_file_dir, layout::kMemberFiles[1]}}};
}

bool ParseMemberLine(const std::vector<std::string>& words, MemberFile& file) {
  bool is_sound = true;
  const auto number = [&] {
    const std::optional<uint64_t> value = words.size() > 1 ? storage::FromHex(words[1]) : std::nullopt;
    is_sound = is_sound && value.has_value();
    return value.value_or(0);
  };
  const auto bytes = [&](size_t at) {
    const std::optional<std::string> value = words.size() > at ? storage::BytesFromHex(words[at]) : std::nullopt;
    is_sound = is_sound && value.has_value();
    return value.value_or("");
  };
  for (const auto& [name, field] : kNumbers) {
    if (words[0] == name) file.*field = number();
  }
  if (words[0] == "called" && file.role != MemberFile::Role::kMember && number() != 0)
    file.role = MemberFile::Role::kCalled;
  if (words[0] == "private-key") file.private_key = bytes(1);
  if (words[0] == "token") file.token = bytes(1);
  if (words[0] == "interface") file.interfaces.insert(bytes(1));
  if (words[0] == "history") file.history = DecodeKnownHistory(bytes(1));
  if (words[0] == "peer" || words[0] == "spare") {
    std::vector<api::Member>& nodes = words[0] == "peer" ? file.peers : file.spares;
    nodes.push_back({.id = number(), .key = bytes(2)});
    for (size_t at = 3; at < words.size(); ++at) nodes.back().peer_urls.push_back(bytes(at));
  }
  return is_sound;
}

absl::Status WriteCopy(storage::Files& files, const CopyPlace& place, const std::string& lines) {
  if (storage::PeekCheckedFile(files, place.folder, place.name).value_or(std::nullopt) == lines)
    return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(files.CreateFolder(place.folder));
  REGENT_RETURN_IF_ERROR(storage::SyncAncestors(files, place.folder));
  return storage::ReplaceCheckedFile(files, place.folder, place.name, lines);
}

absl::Status RemoveCopy(storage::Files& files, const CopyPlace& place) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(place.path()));
  if (!exists) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(files.Remove(place.path()));
  return files.SyncFolder(place.folder);
}

}  // namespace

std::string EncodeMemberFile(const MemberFile& file) {
  using absl::BytesToHexString;
  std::string lines = absl::StrCat(
      file.role == MemberFile::Role::kMember ? storage::kMemberFileFormat : storage::kSpareFileFormat, "\n");
  if (file.role == MemberFile::Role::kCalled) absl::StrAppend(&lines, "called ", storage::ToHex(1), "\n");
  for (const auto& [name, field] : kNumbers) absl::StrAppend(&lines, name, " ", storage::ToHex(file.*field), "\n");
  absl::StrAppend(&lines, "private-key ", BytesToHexString(file.private_key), "\ntoken ", BytesToHexString(file.token),
                  "\n");
  for (const std::string& name : file.interfaces) absl::StrAppend(&lines, "interface ", BytesToHexString(name), "\n");
  for (const auto& [name, nodes] : {std::pair("peer ", &file.peers), std::pair("spare ", &file.spares)}) {
    for (const api::Member& node : *nodes) {
      absl::StrAppend(&lines, name, storage::ToHex(node.id), " ", BytesToHexString(node.key));
      for (const std::string& url : node.peer_urls) absl::StrAppend(&lines, " ", BytesToHexString(url));
      lines += "\n";
    }
  }
  if (const std::string history = EncodeKnownHistory(file.history); !history.empty())
    absl::StrAppend(&lines, "history ", BytesToHexString(history), "\n");
  return lines;
}

std::optional<MemberFile> ParseMemberFile(std::string_view lines) {
  const std::vector<std::string> all = absl::StrSplit(std::string(lines), '\n');
  const bool is_spare = all.front() == storage::kSpareFileFormat;
  if (!is_spare && all.front() != storage::kMemberFileFormat) return std::nullopt;
  MemberFile file{.role = is_spare ? MemberFile::Role::kSpare : MemberFile::Role::kMember};
  for (const std::string& line : all) {
    if (!ParseMemberLine(absl::StrSplit(line, ' '), file)) return std::nullopt;
  }
  if (file.private_key.empty()) return std::nullopt;
  return file;
}

void SetPeers(const std::vector<api::Member>& members, MemberFile& file) {
  const api::Member* const own = FindMember(members, file.node_id);
  file.peers.clear();
  for (const api::Member& member : members) {
    if (member.key.empty() || (own != nullptr && member.key == own->key)) continue;
    file.peers.push_back({.id = member.id, .peer_urls = member.peer_urls, .key = member.key});
  }
}

std::vector<std::string> KeysOf(const std::vector<api::Member>& members) {
  std::vector<std::string> keys;
  for (const api::Member& member : members) {
    if (!member.key.empty()) keys.push_back(member.key);
  }
  return keys;
}

std::string TokenDigest(const Settings& settings) {
  const std::string text = settings.join.empty() ? "" : ReadJoinAddress(settings.join).value_or("");
  return text.empty() ? "" : HashJoinSecret(text);
}

absl::StatusOr<std::optional<MemberFile>> ReadMemberFile(storage::Files& files, const Settings& settings) {
  absl::Status problem;
  for (const CopyPlace& place : CopyPlaces(settings)) {
    const absl::StatusOr<std::optional<std::string>> lines = storage::PeekCheckedFile(files, place.folder, place.name);
    problem.Update(lines.status());
    if (!lines.ok() || !lines->has_value()) continue;
    if (std::optional<MemberFile> file = ParseMemberFile(**lines)) return file;
    problem.Update(absl::FailedPreconditionError(place.path() + " has a format that this program does not know"));
  }
  if (!problem.ok()) return problem;
  return std::nullopt;
}

absl::Status WriteMemberFile(storage::Files& files, const Settings& settings, const MemberFile& file) {
  absl::Status written;
  for (const CopyPlace& place : CopyPlaces(settings)) written.Update(WriteCopy(files, place, EncodeMemberFile(file)));
  return written;
}

absl::Status CommitMemberFile(storage::Files& files, const Settings& settings, const MemberFile& file) {
  absl::Status written = WriteMemberFile(files, settings, file);
  if (written.ok() || ReadMemberFile(files, settings).value_or(std::nullopt) != file) return written;
  LOG(WARNING) << "only one copy of the member file is up to date: check --member-file-dir and the disk"
               << Field("error", std::string(written.message()));
  return absl::OkStatus();
}

absl::Status RemoveMemberFile(storage::Files& files, const Settings& settings) {
  absl::Status removed;
  for (const CopyPlace& place : CopyPlaces(settings)) removed.Update(RemoveCopy(files, place));
  return removed;
}

std::string MemberFilePaths(const Settings& settings) {
  const std::array<CopyPlace, 2> places = CopyPlaces(settings);
  return places[0].path() + " and " + places[1].path();
}

}  // namespace regent::server
