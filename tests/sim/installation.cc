#include "tests/sim/installation.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "server/restore/new_node.h"
#include "storage/state/detached_store.h"

namespace regent::sim {

Installation::Installation(World world, size_t number) : world_(std::move(world)) {
  settings_.name = absl::StrCat("m", number);
  settings_.data_dir = "/disk/data";
  settings_.initial_advertise_peer_urls = {server::Url::Tcp("http", absl::StrCat("10.0.0.", number), 2380)};
}

absl::StatusOr<std::shared_ptr<storage::Engine>> Installation::OpenEngine(const std::string& folder,
                                                                          uint64_t generation) {
  REGENT_RETURN_IF_ERROR(disk_->CreateFolder(folder));
  std::shared_ptr<storage::MemoryDisk>& rows = stores_[folder];
  const bool is_received = generation == 0;
  if (rows == nullptr || is_received) {
    rows = storage::MemoryEngine::LoadCheckpoint(*disk_, folder).value_or(std::make_shared<storage::MemoryDisk>());
  }
  return std::make_shared<storage::MemoryEngine>(rows, generation, disk_.get());
}

server::NodeOptions Installation::MakeOptions() {
  server::NodeOptions options = SmallMemberOptions(world_.mutants, id(), data_->joining);
  options.cluster_id = data_->facts.identity.cluster_id;
  options.incarnation = data_->facts.incarnation;
  options.name = name();
  options.peer_urls = {peer_url()};
  options.strict_reconfiguration = false;
  options.on_members = [this](const std::vector<api::Member>& members) { world_.network.SetMembers(id(), members); };
  options.on_fatal = [this](const std::string& why) { world_.verdict.Broken(name() + " fails: " + why); };
  options.on_forgot = [this] { world_.verdict.Broken(name() + " has received the rows of another cluster"); };
  return options;
}

absl::Status Installation::Start() {
  server::StorageParts parts{.files = disk_,
                             .open_engine = std::bind_front(&Installation::OpenEngine, this),
                             .log = {.segment_bytes = 64 << 10, .prefill_bytes = 8 << 10},
                             .reserve = {.bytes = 4096, .for_start_bytes = 512},
                             .ask_member = world_.ask_member,
                             .unix_seconds = [] { return 1.0; }};
  REGENT_ASSIGN_OR_RETURN(data_, server::OpenNodeStorage(settings_, std::move(parts), world_.random(), metrics_));
  for (auto& loop : loops_) loop = world_.scheduler.NewLoop(name());
  const server::NodeSeams seams{.raft_loop = *loops_[0],
                                .log_loop = *loops_[1],
                                .apply_loop = *loops_[2],
                                .watch_loop = *loops_[3],
                                .background = *loops_[4],
                                .log = *data_->log,
                                .state_machine = *data_->state_machine,
                                .transport = world_.network.TransportOf(id()),
                                .seed = world_.random(),
                                .metrics = metrics_,
                                .snapshots = data_->snapshots.get()};
  REGENT_ASSIGN_OR_RETURN(node_, server::Node::Open(seams, MakeOptions(), data_->recovered));
  const storage::NodeFacts& facts = data_->facts;
  const server::OwnFacts own{facts.identity.cluster_id, facts.origin, {id()}, facts.restored, world_.mutants.peer};
  world_.network.Connect({own, facts.incarnation}, *node_, data_->state_machine->Members());
  node_->Start([] {});
  loops_[0]->Post([this] { Dial(); });
  return absl::OkStatus();
}

void Installation::Dial() {
  for (const api::Member& member : node_->directory().ForJoiners()) world_.network.Greet(id(), member.id);
  loops_[0]->PostAfter(std::chrono::milliseconds(250 + world_.random() % 250), [this] { Dial(); });
}

void Installation::LosePower() {
  if (data_ == nullptr) return;
  world_.network.Disconnect(id());
  for (auto& loop : loops_) loop->Kill();
  node_ = nullptr;
  data_ = nullptr;
  loops_ = {};
  disk_ = disk_->AfterCrash([this](const testing::UnsyncedPiece&) { return world_.random() % 2 == 0; });
}

void Installation::Wipe() {
  LosePower();
  disk_ = std::make_shared<testing::MemoryDisk>();
  stores_.clear();
}

storage::MemoryDisk Installation::Backup() {
  CHECK(data_->state_machine->Flush().ok());
  return *stores_.at(data_->folder->store_path());
}

// The member is built in its final place, because the simulated disk cannot rename a tree.
absl::Status Installation::Restore(const storage::MemoryDisk& backup) {
  Wipe();
  REGENT_ASSIGN_OR_RETURN(const server::Enrolment own, server::NewCluster(settings_, world_.random() | 1));
  const auto fill = [&](const std::string& folder,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    stores_[folder] = std::make_shared<storage::MemoryDisk>(backup);
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, OpenEngine(folder, generation));
    REGENT_RETURN_IF_ERROR(storage::DetachStore(*engine, 0).status());
    return engine;
  };
  return server::BuildNode(*disk_, {.data_dir = "/disk", .staging = "data", .facts = own.facts, .members = own.members},
                           fill);
}

}  // namespace regent::sim
