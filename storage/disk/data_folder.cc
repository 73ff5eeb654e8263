#include "storage/disk/data_folder.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/contract/status_macros.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"

namespace regent::storage {
namespace {

constexpr std::string_view kTitle = "regent data folder\n";
constexpr std::string_view kVotersLine = "\nvoters ";
constexpr std::string_view kRecoveryLine = "regent recover at ";  // then the Unix seconds

std::string WithoutTrailingSlashes(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

// Creates the folder and its missing parents, and makes each of them durable.
absl::Status CreateFolders(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(folder));
  if (!exists) {
    const std::string parent = ParentOf(folder);
    if (parent != folder) REGENT_RETURN_IF_ERROR(CreateFolders(files, parent));
    REGENT_RETURN_IF_ERROR(files.CreateFolder(folder));
    return files.SyncFolder(parent);
  }
  return absl::OkStatus();
}

// The names in the folder; none when it does not exist.
absl::StatusOr<std::vector<std::string>> NamesIn(Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(folder));
  if (!exists) return std::vector<std::string>();
  return files.List(folder);
}

bool HasSegment(const std::vector<std::string>& names) { return std::ranges::any_of(names, layout::IsSegment); }

bool Contains(const std::vector<std::string>& names, std::string_view wanted) {
  return std::find(names.begin(), names.end(), wanted) != names.end();
}

}  // namespace

absl::StatusOr<std::unique_ptr<DataFolder>> DataFolder::Open(Files& files, DataFolderOptions options) {
  std::unique_ptr<DataFolder> folder(new DataFolder(files, std::move(options)));
  REGENT_RETURN_IF_ERROR(folder->RefuseForeign());
  REGENT_RETURN_IF_ERROR(folder->TakeLocks());
  REGENT_RETURN_IF_ERROR(folder->Read());
  return folder;
}

absl::Status DataFolder::TakeLocks() {
  REGENT_RETURN_IF_ERROR(CreateFolders(files_, member_));
  REGENT_RETURN_IF_ERROR(TakeLock(member_, "stop it, or give another --data-dir", &lock_));
  REGENT_RETURN_IF_ERROR(CreateFolders(files_, wal_path_));
  if (!options_.wal_dir.empty()) {
    REGENT_RETURN_IF_ERROR(TakeLock(wal_path_, "stop it, or give another --wal-dir", &wal_lock_));
  }
  return CreateFolders(files_, snap_path());
}

absl::Status DataFolder::Read() {
  REGENT_RETURN_IF_ERROR(ReadIdentity());
  if (!facts_) {
    const absl::Status lost = RefuseLostIdentity();
    has_lost_identity_ = absl::IsFailedPrecondition(lost);
    return lost;
  }
  if (!complete_) return absl::OkStatus();
  absl::Status read = ReadStorePointer();
  if (read.ok()) read = CheckParts();
  has_lost_store_ = absl::IsDataLoss(read) && CheckLog().ok();
  return read;
}

absl::StatusOr<std::unique_ptr<DataFolder>> DataFolder::OpenToLook(Files& files, DataFolderOptions options,
                                                                   std::vector<std::string>* damage) {
  std::unique_ptr<DataFolder> folder(new DataFolder(files, std::move(options)));
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(folder->member_));
  if (!exists) {
    return absl::NotFoundError(folder->options_.data_dir + " is not a Regent data directory: it does not contain " +
                               folder->member_);
  }
  REGENT_RETURN_IF_ERROR(folder->RefuseForeign());
  constexpr char kAdvice[] = "stop it, or inspect a copy of the directory";
  REGENT_RETURN_IF_ERROR(folder->TakeLock(folder->member_, kAdvice, &folder->lock_));
  if (!folder->options_.wal_dir.empty()) {
    REGENT_RETURN_IF_ERROR(folder->TakeLock(folder->wal_path_, kAdvice, &folder->wal_lock_));
  }
  const absl::Status identity = folder->ReadIdentity();
  if (!identity.ok() && !absl::IsDataLoss(identity)) return identity;
  if (identity.ok() && !folder->facts_) REGENT_RETURN_IF_ERROR(folder->RefuseLostIdentity());
  if (!identity.ok()) damage->emplace_back(identity.message());
  if (identity.ok() && !folder->complete_) return folder;
  const absl::Status pointer = folder->ReadStorePointer();
  if (!pointer.ok() && !absl::IsDataLoss(pointer)) return pointer;
  if (!pointer.ok()) damage->emplace_back(pointer.message());
  return folder;
}

DataFolder::DataFolder(Files& files, DataFolderOptions options)
    : files_(files),
      options_(std::move(options)),
      data_dir_(WithoutTrailingSlashes(options_.data_dir)),
      member_(options_.is_aside ? data_dir_ : layout::MemberFolder(data_dir_)),
      wal_path_(options_.wal_dir.empty() ? layout::In(member_, layout::kLog)
                                         : WithoutTrailingSlashes(options_.wal_dir)) {}

// Runs before anything is created or locked: an existing directory must belong to Regent.
absl::Status DataFolder::RefuseForeign() {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesIn(files_, member_));
  REGENT_ASSIGN_OR_RETURN(const bool etcd_log, HoldsEtcdLog(files_, places()));
  if (Contains(names, layout::kIdentity)) {
    if (!etcd_log) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "data directory " + options_.data_dir +
        " belongs to Regent, but an etcd server has been started in it and has replaced Regent's log with its own: "
        "restore the directory from a backup, or remove this member from the cluster and add it again with an empty "
        "directory");
  }
  REGENT_ASSIGN_OR_RETURN(const bool etcd_store, HoldsEtcdStore(files_, places()));
  if (etcd_log || etcd_store) {
    return absl::FailedPreconditionError(
        "data directory " + options_.data_dir +
        " holds the data of an etcd server, which Regent cannot read. Nothing was changed, so etcd can still be "
        "started with it. Start Regent with another --data-dir (and --wal-dir); etcdctl make-mirror copies the keys "
        "of a running etcd");
  }
  for (const std::string& name : names) {
    if (layout::BelongsInMemberFolder(name)) continue;
    return absl::FailedPreconditionError("data directory " + options_.data_dir +
                                         " holds files that are not Regent's (" + member_ + "/" + name +
                                         "): give another --data-dir");
  }
  return absl::OkStatus();
}

// A directory without an identity must be new, or left over from an interrupted first start. The identity becomes
// durable before the first log segment and before the store, so neither may exist.
absl::Status DataFolder::RefuseLostIdentity() {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesIn(files_, member_));
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> inner_wal_names,
                          NamesIn(files_, layout::DefaultLogFolder(data_dir_)));
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> wal_names, NamesIn(files_, wal_path_));
  const bool has_store = std::any_of(names.begin(), names.end(), [](const std::string& name) {
    return name.starts_with(layout::kStorePrefix) && !name.ends_with(layout::kReplacementSuffix);
  });
  if (!has_store && !HasSegment(inner_wal_names) && !HasSegment(wal_names)) return absl::OkStatus();
  const bool has_only_separate_log = !has_store && !HasSegment(inner_wal_names);
  return absl::FailedPreconditionError(
      "data directory " + options_.data_dir + " has been in use, but " + member_ + "/" + layout::kIdentity +
      ", which identifies its owner, is missing" +
      (has_only_separate_log ? ". If its disk is not mounted yet, mount it. Otherwise, " : ": ") +
      "restore the whole directory, or give an empty one (with an empty --wal-dir)");
}

absl::StatusOr<std::vector<std::string>> DataFolder::UnknownNames() const {
  REGENT_ASSIGN_OR_RETURN(std::vector<std::string> names, files_.List(data_dir_));
  std::erase_if(names, [this](const std::string& name) {
    return layout::BelongsInDataFolder(name) || (wal_path_ + "/").starts_with(data_dir_ + "/" + name + "/");
  });
  return names;
}

absl::Status DataFolder::TakeLock(const std::string& folder, const std::string& advice,
                                  std::unique_ptr<FileLock>* lock) {
  while (true) {
    absl::StatusOr<std::unique_ptr<FileLock>> taken = files_.Lock(layout::In(folder, layout::kLock));
    if (taken.ok()) {
      *lock = *std::move(taken);
      return absl::OkStatus();
    }
    if (!absl::IsFailedPrecondition(taken.status())) return taken.status();
    const std::string holder(taken.status().message());
    if (options_.wait != nullptr && options_.wait(holder)) continue;
    return absl::FailedPreconditionError("data directory " + options_.data_dir + " is in use: " + holder + "; " +
                                         advice);
  }
}

absl::Status DataFolder::ReadIdentity() {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> lines, ReadChecked(layout::kIdentity));
  if (!lines) return absl::OkStatus();
  const std::string path = member_ + "/" + layout::kIdentity;
  std::string_view rest = *lines;
  if (!rest.starts_with(kTitle))
    return absl::FailedPreconditionError(path + " is not the identity file of a Regent data directory");
  rest.remove_prefix(kTitle.size());
  NodeFacts facts;
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const std::string_view word = line.substr(0, line.find(' '));
    const std::string_view value = line.substr(std::min(word.size() + 1, line.size()));
    if (word == "format" && value != kFolderFormat && !std::ranges::contains(kFormerFolderFormats, value)) {
      return absl::FailedPreconditionError("data directory " + options_.data_dir + " has format version " +
                                           std::string(value) + ", this program knows version " +
                                           std::string(kFolderFormat) + ": start the version of Regent that wrote it");
    }
    if (word == "format") has_former_format_ = value != kFolderFormat;
    if (word == "cluster") facts.identity.cluster_id = FromHex(value).value_or(0);
    if (word == "node") facts.identity.node_id = FromHex(value).value_or(0);
    if (word == "incarnation") facts.incarnation = FromHex(value).value_or(0);
    if (word == "origin") facts.origin = FromHex(value).value_or(0);
    if (word == "name") facts.name = std::string(value);
    if (word == "complete") complete_ = value == "1";
    if (word == "restored") facts.restored = value == "1";
  }
  facts_ = facts;
  return absl::OkStatus();
}

absl::Status DataFolder::ReadStorePointer() {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> lines, ReadChecked(layout::kStorePointer));
  const std::string path = member_ + "/" + layout::kStorePointer;
  if (!lines) return absl::DataLossError(path + ", which names the current store, is missing");
  std::string_view value = *lines;
  if (!value.starts_with(layout::kStorePrefix) || !value.ends_with('\n'))
    return absl::DataLossError(path + " is damaged at offset 0: it does not name a store");
  value.remove_prefix(layout::kStorePrefix.size());
  value.remove_suffix(1);
  const std::optional<uint64_t> generation = FromHex(value);
  if (!generation) return absl::DataLossError(path + " is damaged at offset 0: it does not name a store");
  store_generation_ = *generation;
  store_known_ = true;
  return absl::OkStatus();
}

absl::Status DataFolder::CheckLog() {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> wal_names, NamesIn(files_, wal_path_));
  if (!HasSegment(wal_names)) {
    return absl::FailedPreconditionError("data directory " + options_.data_dir +
                                         " has been in use, but its log is not in " + wal_path_ +
                                         ": start with the --wal-dir that it was created with, or mount its disk. If "
                                         "the log is lost, regent recover continues with the store alone");
  }
  return absl::OkStatus();
}

absl::Status DataFolder::CheckParts() {
  REGENT_RETURN_IF_ERROR(CheckLog());
  REGENT_ASSIGN_OR_RETURN(const bool exists, files_.Exists(store_path()));
  if (!exists) return absl::DataLossError("the store " + store_path() + " is missing");
  return absl::OkStatus();
}

absl::Status DataFolder::Claim(const NodeFacts& facts) {
  if (facts.name.find('\n') != std::string::npos) return absl::InvalidArgumentError("a member name has a line break");
  if (facts_ && facts_->identity != facts.identity) {
    const auto words = [](const NodeFacts& owner) {
      return "member " + ToHex(owner.identity.node_id) + " (" + owner.name + ") of cluster " +
             ToHex(owner.identity.cluster_id);
    };
    return absl::FailedPreconditionError("data directory " + options_.data_dir + " belongs to " + words(*facts_) +
                                         ", not to " + words(facts) + ": give another --data-dir");
  }
  if (facts_ == facts) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const bool has_identity, files_.Exists(layout::In(member_, layout::kIdentity)));
  if (has_identity && !facts_) {
    return absl::FailedPreconditionError("data directory " + options_.data_dir +
                                         " has received the data of a member during this start: start again");
  }
  facts_ = facts;
  return WriteIdentity();
}

absl::Status DataFolder::Complete() {
  if (complete_) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(
      Replace(layout::kStorePointer, std::string(layout::kStorePrefix) + ToHex(store_generation_) + "\n"));
  complete_ = true;
  return WriteIdentity();
}

absl::Status DataFolder::RaiseFormat() {
  if (has_former_format_) REGENT_RETURN_IF_ERROR(WriteIdentity());
  has_former_format_ = false;
  return absl::OkStatus();
}

absl::Status DataFolder::RecordRemoval(const std::vector<std::string>& keys) {
  std::string lines = "regent removed\n";
  for (const std::string& key : keys) lines += "key " + absl::BytesToHexString(key) + "\n";
  return Replace(layout::kRemoval, lines);
}

absl::StatusOr<std::optional<std::vector<std::string>>> DataFolder::RemovedBy() {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> lines, ReadChecked(layout::kRemoval));
  if (!lines.has_value()) return std::nullopt;
  std::vector<std::string> keys;
  for (absl::string_view line : absl::StrSplit(*lines, '\n')) {
    if (!absl::ConsumePrefix(&line, "key ")) continue;
    if (std::optional<std::string> key = BytesFromHex({line.data(), line.size()})) keys.push_back(*std::move(key));
  }
  return keys;
}

absl::Status DataFolder::ForgetRemoval() {
  const std::string path = member_ + "/" + layout::kRemoval;
  REGENT_ASSIGN_OR_RETURN(const bool exists, files_.Exists(path));
  if (!exists) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(files_.Remove(path));
  return files_.SyncFolder(member_);
}

// The log comes first: as long as member/ is in its place, the next attempt continues.
absl::StatusOr<std::string> DataFolder::MoveAside(Log log) {
  ReadIdentity().IgnoreError();  // damaged data can be moved, too
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> taken, files_.List(data_dir_));
  std::string name;
  for (uint64_t id = facts_ ? facts_->identity.node_id : 0; name.empty() || Contains(taken, name); ++id) {
    name = std::string(layout::kAsidePrefix) + ToHex(id);
  }
  const std::string aside = data_dir_ + "/" + name;
  if (!options_.wal_dir.empty()) REGENT_RETURN_IF_ERROR(MoveLogAside(wal_path_ + "/" + name));
  if (options_.wal_dir.empty() && complete_ && log == Log::kExpected) REGENT_RETURN_IF_ERROR(CheckLog());
  REGENT_RETURN_IF_ERROR(files_.Rename(member_, aside));
  for (const char* suffix : {"", layout::kReserveForStartSuffix})  // the next member needs their space
    files_.Remove(layout::In(aside, layout::kReserve) + suffix).IgnoreError();
  REGENT_RETURN_IF_ERROR(files_.SyncFolder(data_dir_));
  return aside;
}

// The directory itself stays, because it may be a mount point.
absl::Status DataFolder::MoveLogAside(const std::string& to) {
  REGENT_RETURN_IF_ERROR(files_.CreateFolder(to));
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(wal_path_));
  for (const std::string& name : names) {
    if (!layout::IsPartOfLog(name)) continue;
    REGENT_RETURN_IF_ERROR(files_.Rename(wal_path_ + "/" + name, to + "/" + name));
  }
  REGENT_RETURN_IF_ERROR(files_.SyncFolder(to));
  return files_.SyncFolder(wal_path_);
}

absl::Status DataFolder::RequestRecovery(int64_t unix_seconds, size_t voters) {
  return Replace(layout::kRecovery, std::string(kRecoveryLine) + std::to_string(unix_seconds) +
                                        std::string(kVotersLine) + std::to_string(voters) + "\n");
}

size_t DataFolder::VotersAtRecoveryRequest() {
  const std::string lines = ReadChecked(layout::kRecovery).value_or(std::nullopt).value_or("");
  size_t voters = 0;
  if (const size_t at = lines.find(kVotersLine); at != std::string::npos)
    std::from_chars(lines.data() + at + kVotersLine.size(), lines.data() + lines.size(), voters);
  return voters;
}

absl::StatusOr<std::optional<int64_t>> DataFolder::RecoveryRequested() {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> lines, ReadChecked(layout::kRecovery));
  if (!lines.has_value()) return std::nullopt;
  int64_t unix_seconds = 0;  // an earlier version wrote no time
  if (lines->starts_with(kRecoveryLine)) {
    std::from_chars(lines->data() + kRecoveryLine.size(), lines->data() + lines->size(), unix_seconds);
  }
  return unix_seconds;
}

absl::Status DataFolder::RemoveRecoveryRequest() {
  REGENT_RETURN_IF_ERROR(files_.Remove(member_ + "/" + layout::kRecovery));
  return files_.SyncFolder(member_);
}

absl::Status DataFolder::SwitchStore() {
  const std::string next = std::string(layout::kStorePrefix) + ToHex(store_generation_ + 1);
  // Make the name of the new store durable before the file that points to it.
  REGENT_RETURN_IF_ERROR(files_.SyncFolder(member_));
  REGENT_RETURN_IF_ERROR(Replace(layout::kStorePointer, next + "\n"));
  ++store_generation_;
  return absl::OkStatus();
}

absl::Status DataFolder::RemoveOldStores() {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(member_));
  for (const std::string& name : names) {
    const bool store =
        name.starts_with(layout::kStorePrefix) && FromHex(std::string_view(name).substr(layout::kStorePrefix.size()));
    const std::string path = member_ + "/" + name;
    if (!store || path == store_path()) continue;
    REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> inner, files_.List(path));
    for (const std::string& file : inner) REGENT_RETURN_IF_ERROR(files_.Remove(path + "/" + file));
    REGENT_RETURN_IF_ERROR(files_.RemoveEmptyFolder(path));
  }
  return files_.SyncFolder(member_);
}

absl::StatusOr<std::vector<std::string>> DataFolder::Mend() {
  std::vector<std::string> mended;
  const std::string pointer = std::string(layout::kStorePrefix) + ToHex(store_generation_) + "\n";
  for (const auto& [name, lines] :
       {std::pair<std::string, std::string>(layout::kIdentity, IdentityLines()), {layout::kStorePointer, pointer}}) {
    const absl::StatusOr<std::optional<std::string>> found = PeekCheckedFile(files_, member_, name);
    if (found.ok() ? found->has_value() : !absl::IsDataLoss(found.status())) continue;
    REGENT_RETURN_IF_ERROR(Replace(name, lines));
    mended.push_back(name);
  }
  return mended;
}

absl::Status DataFolder::WriteIdentity() { return Replace(layout::kIdentity, IdentityLines()); }

std::string DataFolder::IdentityLines() const {
  const bool has_origin = facts_->origin != 0;
  return std::string(kTitle) + "format " + std::string(kFolderFormat) + "\ncluster " +
         ToHex(facts_->identity.cluster_id) + "\nnode " + ToHex(facts_->identity.node_id) + "\nincarnation " +
         ToHex(facts_->incarnation) + "\nname " + facts_->name + "\ncomplete " + (complete_ ? "1" : "0") + "\n" +
         (facts_->restored ? "restored 1\n" : "") + (has_origin ? "origin " + ToHex(facts_->origin) + "\n" : "");
}

absl::Status DataFolder::Replace(const std::string& name, const std::string& lines) {
  return ReplaceCheckedFile(files_, member_, name, lines);
}

absl::StatusOr<std::optional<std::string>> DataFolder::ReadChecked(const std::string& name) {
  return ReadCheckedFile(files_, member_, name);
}

std::string DataFolder::StorePath(uint64_t generation) const {
  return member_ + "/" + std::string(layout::kStorePrefix) + ToHex(generation);
}

}  // namespace regent::storage
