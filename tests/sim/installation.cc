#include "tests/sim/installation.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/startup/restore/new_node.h"
#include "server/startup/start/named_cluster.h"
#include "storage/mvcc/counters.h"
#include "storage/state/detached_store.h"

namespace regent::sim {
namespace {

constexpr Duration kRestartAfter = std::chrono::seconds(1);

}  // namespace

int64_t RevisionOf(const storage::MemoryDisk& backup) {
  const auto row = backup.rows.find(storage::kCountersRow);
  return row == backup.rows.end() ? 1 : storage::DecodeCounters(row->second).revision;
}

Installation::Installation(World& world, std::string name)
    : world_(world), name_(std::move(name)), plug_(world.wires.AddPlug()), loop_(world.scheduler.NewLoop(name_)) {
  flags_ = {{"data-dir", kDataDir}, {"member-file-dir", kMemberFileDir}};
  UseDisks(std::make_shared<Disks>());
}

Installation::~Installation() {
  SwitchOff();
  loop_->Kill();
}

// ---- power and the service -----------------------------------------------------------------------------------------

void Installation::SwitchOn() {
  if (std::exchange(plug_.has_power, true)) return;
  LOG(INFO) << "== " << name_ << " is switched on";
  Supervise(Duration::zero());
}

void Installation::SwitchOff() {
  calls_until_failure_ = 0;
  if (!std::exchange(plug_.has_power, false)) return;
  LOG(INFO) << "== " << name_ << " loses its power";
  LoseProcess(Loss::kOfPower);
}

void Installation::FailPowerAfter(uint64_t calls, Duration pause) {
  calls_until_failure_ = calls;
  failure_pause_ = pause;
}

void Installation::UseDisks(std::shared_ptr<Disks> disks) {
  disks_ = std::move(disks);
  disks_->Observe([this, observed = disks_.get()] {
    if (observed != disks_.get() || process_ == nullptr || calls_until_failure_ == 0 || --calls_until_failure_ > 0)
      return;
    SwitchOff();
    loop_->PostAfter(failure_pause_, [this] { SwitchOn(); });
  });
}

void Installation::Enable() {
  is_enabled_ = true;
  Supervise(Duration::zero());
}

void Installation::Disable() {
  is_enabled_ = false;
  if (process_ != nullptr) process_->Terminate();
}

void Installation::Restart() {
  restarts_after_stop_ = process_ != nullptr;
  if (process_ != nullptr) process_->Terminate();
}

void Installation::Kill() {
  if (process_ != nullptr) OnExit({server::Ending::Kind::kFail, "killed"});
}

std::vector<std::string> Installation::Arguments() const {
  std::vector<std::string> arguments;
  arguments.reserve(flags_.size());
  for (const auto& [flag, value] : flags_) arguments.push_back(absl::StrCat("--", flag, "=", value));
  return arguments;
}

server::Settings Installation::ReadSettings(const std::vector<std::string>& arguments, server::StartedBy started_by) {
  return Process::Parse(arguments, name_, plug_.address, *disks_, started_by, world_.mutants).settings;
}

void Installation::Supervise(Duration delay) {
  loop_->PostAfter(delay, [this] { Start(Arguments(), server::StartedBy::kOthers); });
}

void Installation::Start(const std::vector<std::string>& arguments, server::StartedBy started_by) {
  if (!is_on() || !is_enabled_ || process_ != nullptr) return;
  arguments_ = arguments;
  plug_.is_bound = true;
  const uint64_t calls = std::exchange(calls_until_failure_, 0);  // the settings are read before there is a process
  process_ = std::make_unique<Process>(
      Process::Parts{world_, plug_, disks_, traits_, std::bind_front(&Installation::OnExit, this)},
      ReadSettings(arguments, started_by));
  calls_until_failure_ = calls;
}

void Installation::OnExit(const server::Ending& ending) {
  using enum server::Ending::Kind;
  LOG(INFO) << "== " << name_ << " ends: " << ending.reason;
  LoseProcess(Loss::kOfProcess);
  last_error_ = ending.reason;
  if (std::exchange(restarts_after_stop_, false) || ending.kind == kFail) {
    Supervise(kRestartAfter);
  } else if (ending.kind == kRestart || ending.kind == kAbandon) {
    loop_->Post([this] { Start(std::vector(arguments_), server::StartedBy::kItself); });
  }
  on_exit(ending);
}

// A task of the process may be running, so it is destroyed later, and keeps the disks that it has.
void Installation::LoseProcess(Loss loss) {
  plug_.is_bound = false;
  if (process_ != nullptr) process_->Freeze();
  loop_->Post([ended = std::move(process_), disks = disks_] {});
  UseDisks(loss == Loss::kOfPower ? disks_->AfterPowerLoss(world_.random) : disks_->AfterKill());
}

uint64_t Installation::id() const {
  const server::NodeStorage* const storage = process_ == nullptr ? nullptr : process_->storage();
  if (storage == nullptr) return 0;
  return storage->is_spare ? storage->member_file->node_id : storage->facts.identity.node_id;
}

// ---- the disks -----------------------------------------------------------------------------------------------------

// On a copy, because reading a checked file syncs it.
server::Surveyed Installation::Look() {
  server::Settings settings;
  settings.data_dir = kDataDir;
  settings.member_file_dir = kMemberFileDir;
  return server::Survey(*disks_->AfterKill(), settings);
}

bool Installation::HasRottenStore() {
  const std::shared_ptr<Disks> copy = disks_->AfterKill();
  storage::DataFolder folder(*copy, {.data_dir = kDataDir});
  return folder.Read().ok() && folder.complete() && !CheckFileEngine(*copy, folder.store_path())->Step().ok();
}

void Installation::DamageStore(StoreDamage damage) {
  const std::shared_ptr<Disks> copy = disks_->AfterKill();
  storage::DataFolder folder(*copy, {.data_dir = kDataDir});
  const uint64_t calls = std::exchange(calls_until_failure_, 0);
  if (folder.Read().ok() && folder.complete()) DamageFileEngine(*disks_, folder.store_path(), damage);
  calls_until_failure_ = calls;
}

void Installation::ZeroLogAt(const std::string& text) {
  testing::MemoryDisk& disk = disks_->of(Disks::Which::kData);
  for (const std::string& path : disks_->FilesBelow(layout::DefaultLogFolder(kDataDir))) {
    const size_t at = disk.Content(path).find(text);
    if (at != std::string::npos)
      disk.Damage(path, at - at % testing::kDiskSectorBytes, std::string(testing::kDiskSectorBytes, '\0'));
  }
}

void Installation::CleanLog(Cleaning how) {
  const uint64_t calls = std::exchange(calls_until_failure_, 0);
  const std::string folder = layout::DefaultLogFolder(kDataDir);
  std::vector<std::string> paths = disks_->FilesBelow(folder);
  if (how != Cleaning::kDeleteWholeLog) std::erase_if(paths, std::not_fn(layout::IsSegment));
  if (how == Cleaning::kTruncateNewest && !paths.empty()) paths.erase(paths.begin(), paths.end() - 1);
  for (const std::string& path : paths) {
    if (how == Cleaning::kDelete || how == Cleaning::kDeleteWholeLog) {
      CHECK(disks_->Remove(path).ok() && disks_->SyncFolder(folder).ok());
    } else {
      const auto file = disks_->Open(path, storage::OpenMode::kExisting).value();
      CHECK(file->Truncate(0).ok() && file->SyncData().ok());
    }
  }
  calls_until_failure_ = calls;
}

void Installation::MountData() {
  LOG(INFO) << "== " << name_ << " mounts its data disk";
  disks_->Mount();
  UseDisks(disks_);
}

void Installation::UnmountData() {
  SwitchOff();
  disks_->Unmount();
  UseDisks(disks_);
}

void Installation::Erase(Disks::Which which) {
  SwitchOff();
  disks_->Erase(which);
  UseDisks(disks_);
}

void Installation::RollBack(const Disks& image, std::optional<Disks::Which> only) {
  SwitchOff();
  for (const Disks::Which which : {Disks::Which::kData, Disks::Which::kSystem}) {
    if (only.value_or(which) == which) disks_->Replace(which, image);
  }
  UseDisks(disks_);
}

// ---- an operator's work --------------------------------------------------------------------------------------------

void Installation::MoveDataAside() {
  is_enabled_ = false;
  LoseProcess(Loss::kOfProcess);
  const server::Surveyed found = Look();
  if (found.has_member_folder && found.contents != server::Contents::kNothing) {
    storage::DataFolder folder(*disks_, {.data_dir = kDataDir});
    CHECK(folder.TakeLocks().ok());
    const absl::Status moved = folder.MoveAside(storage::DataFolder::Log::kMayBeLost).status();
    CHECK(moved.ok()) << moved;
  }
  if (found.returning.has_value()) CHECK(server::RemoveReturnRequest(*disks_, kDataDir).ok());
  CHECK(server::RemoveMemberFile(*disks_, ReadSettings(Arguments(), server::StartedBy::kOthers)).ok());
}

storage::MemoryDisk Installation::Backup() {
  const std::shared_ptr<Disks> disks = disks_;
  const std::string store = process_->storage()->folder->store_path();
  process_->storage()->state_machine->Flush().IgnoreError();  // the backup is then older
  return *ReadFileEngine(*disks, store).value();
}

absl::Status Installation::Restore(const storage::MemoryDisk& backup, int64_t revision) {
  is_enabled_ = false;
  LoseProcess(Loss::kOfProcess);
  REGENT_RETURN_IF_ERROR(disks_->Rename(kDataDir, absl::StrCat(kDataDir, ".old", ++restores_)));
  REGENT_RETURN_IF_ERROR(disks_->CreateFolder(kDataDir));
  REGENT_ASSIGN_OR_RETURN(
      const server::Enrolment own,
      server::NewCluster(ReadSettings(Arguments(), server::StartedBy::kOthers), world_.random() | 1));
  const auto fill = [&](const std::string& folder,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    storage::MemoryEngine saved(std::make_shared<storage::MemoryDisk>(backup), 1, disks_.get());
    REGENT_RETURN_IF_ERROR(saved.Checkpoint(folder, {}).status());
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, OpenFileEngine(*disks_, folder, generation));
    REGENT_RETURN_IF_ERROR(storage::DetachStore(*engine, {.revision = revision}).status());
    return engine;
  };
  const server::NewNode node{
      .data_dir = kDataDir, .staging = layout::kRestoring, .facts = own.facts, .members = own.members};
  REGENT_RETURN_IF_ERROR(server::BuildNode(*disks_, node, fill));
  return server::PutInPlace(*disks_, node);
}

}  // namespace regent::sim
