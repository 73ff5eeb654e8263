#include "tests/sim/process.h"

#include <utility>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/app/member_options.h"
#include "server/startup/start/joining_node.h"
#include "tests/sim/file_engine.h"
#include "tests/sim/machine.h"

namespace regent::sim {

using server::Ending;

server::ParsedFlags Process::Parse(const std::vector<std::string>& arguments, const std::string& host_name,
                                   const std::string& address, storage::Files& files, server::StartedBy started_by,
                                   const Mutants& mutants) {
  server::FlagsOrError parsed = server::ParseFlags(arguments, {});
  CHECK(std::holds_alternative<server::ParsedFlags>(parsed)) << std::get<server::UsageError>(parsed).message;
  auto& flags = std::get<server::ParsedFlags>(parsed);
  const absl::Status completed =
      server::CompleteSettings(files, {host_name, address}, started_by, flags, mutants.node).status();
  CHECK(completed.ok()) << completed;
  return std::move(flags);
}

Process::Process(Parts parts, server::Settings settings)
    : parts_(std::move(parts)),
      settings_(std::move(settings)),
      host_(std::make_shared<SimulatedHost>(SimulatedHost::Parts{
          world_.scheduler, world_.wires, parts_.plug, *parts_.disks, settings_, parts_.traits.command_format,
          world_.random(), [&traits = parts_.traits] { return traits.clock_offset; }})),
      files_(std::make_shared<server::WatchedFiles>(
          parts_.disks, *main_, [this](const server::Displaced& displaced) { lifetime_.Report(displaced); })),
      lifetime_(settings_, *files_, std::bind_front(&Process::OnEnd, this), world_.mutants.node),
      starter_(std::make_unique<server::Starter>(settings_, MakeStorageParts(), *main_, world_.random(), metrics_)) {
  main_->Post([this] {
    const absl::Status usable = server::CheckJoinTarget(settings_, *parts_.disks);
    usable.ok() ? starter_->Start(std::bind_front(&Process::OnStarted, this)) : OnStarted(usable);
  });
}

Process::~Process() {
  for (const std::function<void()>& close : before_end_) close();
  host_->KillLoops();
  if (member_ == nullptr) return;
  member_->OnLoopsStopped();
  member_->features().all().StopCommands(Duration::max());
}

server::StorageParts Process::MakeStorageParts() {
  const StoreMutants& mutants = world_.mutants.store;
  storage::Files& disks = *files_;
  server::StorageParts parts{
      .files = files_,
      .open_engine = [&disks](const std::string& folder,
                              uint64_t generation) { return OpenFileEngine(disks, folder, generation); },
      .state_machine = {.mutant_start_raises_auth_revision = mutants.start_raises_auth_revision,
                        .mutant_snapshot_keeps_users = mutants.snapshot_keeps_users},
      .log = {.segment_bytes = 256 << 10, .prefill_bytes = 16 << 10},
      .reserve = {.bytes = 16 << 10, .for_start_bytes = 4 << 10},
      .host = host_,
      .check_store = [&disks](std::string folder) { return CheckFileEngine(disks, std::move(folder)); },
      .watched = files_,
      .mutants = world_.mutants.node};
  if (mutants.zeroes_end_the_log) parts.log.mutant = storage::LogMutant::kZeroesEndTheLog;
  return parts;
}

void Process::OnStarted(absl::StatusOr<std::unique_ptr<server::NodeStorage>> storage) {
  if (running().expired()) return;
  absl::Status running = storage.status();
  if (storage.ok()) {
    storage_ = *std::move(storage);
    const StoreMutants spoils{.one_member_differs = parts_.traits.has_different_data,
                              .anonymous_is_root = world_.mutants.store.anonymous_is_root};
    if (storage_->state_machine != nullptr)
      storage_->state_machine = Spoil(std::move(storage_->state_machine), spoils, {});
    parts_.traits.on_started(*storage_);
    if (storage_->is_spare) return RunSpare();
    running = RunMember();
  }
  if (!running.ok()) OnEnd({Ending::Kind::kFail, "failed to start: " + std::string(running.message())});
}

absl::Status Process::RunMember() {
  for (const char* name : {"raft", "log", "apply", "watch"}) loops_.push_back(host_->NewSimulatedLoop(name));
  loops_.push_back(host_->NewSimulatedLoop("pool", {.parallel = true}));
  server::NodeOptions options = server::MakeNodeOptions(settings_, api::kQuotaBytesDefault, *storage_);
  UseSmallLimits(options);
  UseSmallMemberLimits(options);
  options.mutants = world_.mutants.node;
  options.command_format_max = parts_.traits.command_format;
  options.capacity = parts_.traits.capacity;
  options.mend_files = [this] { return storage_->folder->Mend().status(); };  // the rest is about RocksDB's files
  options.draw_secret = [&random = world_.random] {
    std::string secret(server::kJoinSecretBytes, '\0');
    for (char& byte : secret) byte = static_cast<char>(random());
    return secret;
  };
  options.on_leader_lost = [this] { member_calls_->services().LeaderLost(); };
  options.on_waiting_for_quorum = [this] { member_calls_->OnWaitingForQuorum(); };
  options.on_slow_disk = [this](bool is_slow) { member_calls_->OnSlowDisk(is_slow); };
  options.witness = parts_.traits.witness(*host_);
  parts_.traits.adjust(options);
  server::FeatureOptions features{parts_.traits.archive(*host_), parts_.traits.undo(*host_),
                                  parts_.traits.move(*host_)};
  features.move.upstream = &upstream_;
  features.archive.mutants = world_.mutants.archive;
  const server::MemberRuntime::Loops loops{*loops_[0], *loops_[1], *loops_[2], *loops_[3], *loops_[4]};
  REGENT_ASSIGN_OR_RETURN(
      member_, server::MemberRuntime::Open({settings_, *storage_, lifetime_, loops, metrics_, world_.random(),
                                            world_.mutants.peer, std::move(features)},
                                           std::move(options), {}));
  AddRoutes();
  member_calls_ = std::make_unique<server::MemberCalls>(
      server::MemberCalls::Parts{settings_, *storage_, *member_, credentials_, metrics_, MakeForwarderParts(),
                                 [this] { return MakeLinkOptions(); }, routes_, *loops_[1]});
  for_clients_ = member_calls_->ForClients();
  for_nodes_ = member_calls_->ForNodes();
  member_->Start(
      {.on_ready = [this] { member_calls_->OnReady(); }, .on_http2 = [](server::ByteStream, const std::string&) {}});
  return absl::OkStatus();
}

void Process::AddRoutes() {
  server::Features& features = member_->features();
  parts_.traits.add_features(features.all());
  control_ = std::make_unique<server::ControlEndpoints>(
      node()->control(), *main_, [this] { return host_->UnixSeconds(); },
      [this](auto done) { member_->Recover(std::move(done)); }, nullptr, nullptr, &features.all(),
      features.archive_incident());
  witness_endpoints_ = std::make_unique<server::WitnessEndpoints>(
      node()->control(), node()->witness(), [&features] { return features.archive_place(); }, loop(MemberLoop::kWatch));
  control_->AddTo(routes_);
  witness_endpoints_->AddTo(routes_);
  features.all().AddRoutes(routes_);
}

// ---- as a spare ----------------------------------------------------------------------------------------------------

void Process::RunSpare() {
  loops_.push_back(host_->NewSimulatedLoop("keeper"));
  spare_ = std::make_unique<server::SpareRuntime>(
      server::SpareRuntime::Parts{settings_, *storage_, lifetime_, *loops_[0], metrics_, world_.mutants.node},
      server::SpareRuntime::Events{.on_serving = [] {}, .on_waiting_for_quorum = [] {}});
  spare_calls_ = std::make_unique<server::SpareCalls>(MakeForwarderParts(), metrics_);
  for_clients_ = spare_calls_->forwarder().Methods();
  spare_->Start(spare_calls_->forwarder().links(), MakeLinkOptions(), {});
}

server::MemberLinks::Options Process::MakeLinkOptions() {
  server::MemberLinks::Options options =
      server::MakeLinkOptions(settings_, *storage_, world_.random(), parts_.traits.capacity);
  options.describe = [describe = std::move(options.describe), format = parts_.traits.command_format] {
    server::SpareReport report = describe();
    report.command_format = format;
    return report;
  };
  return options;
}

server::Forwarder::Parts Process::MakeForwarderParts() {
  const auto member_at = [&world = world_](const Plug& plug) -> CalledMember* { return world.process_at(plug); };
  return {*forwarding_,
          upstream_,
          SimulatedChannels({world_.wires, parts_.plug, running(), host_->key().Read(), member_at}),
          settings_.election_timeout,
          world_.random(),
          world_.mutants.node};
}

// ---- calls ---------------------------------------------------------------------------------------------------------

const api::Method* Process::FindForClient(std::string_view path) {
  const auto method = std::ranges::find(for_clients_, path, &api::Method::path);
  return method == for_clients_.end() ? nullptr : &*method;
}

const api::Method* Process::FindForNode(std::string_view key, std::string_view path) {
  if (member_calls_ == nullptr || !member_calls_->relay().Admits(key)) return nullptr;
  has_relayed_ |= path.ends_with("/Range");
  return &*std::ranges::find(for_nodes_, path, &api::Method::path);
}

bool Process::has_served() {
  return has_served_ |= is_spare() ? spare_calls_->HasLeader() : node() != nullptr && (node()->ready() || forwards());
}

Process* Process::Server() {
  if (node() != nullptr) return this;
  const Plug* const plug = is_spare() ? PlugOf(spare_calls_->forwarder().links().Choose().channel.get()) : nullptr;
  return plug != nullptr && world_.wires.Passes(parts_.plug, *plug) ? world_.process_at(*plug) : nullptr;
}

// ---- commands and the end ------------------------------------------------------------------------------------------

void Process::Command(const server::HttpRequest& request, std::function<void(const server::HttpResponse&)> done) {
  auto answer = [running = running(), done = std::move(done)](const server::HttpResponse& response) {
    if (!running.expired()) done(response);
  };
  is_spare() ? spare_calls_->HandleControl(request, /*only_reads=*/false, std::move(answer))
             : routes_.Handle(server::Routes::Asker::kOperator, request, std::move(answer));
}

void Process::HangDisk(Duration time) {
  if (node() != nullptr) loop(MemberLoop::kLog).Stall(time);
}

void Process::RepairLoops() {
  for (const std::shared_ptr<SimulatedLoop>& one : loops_) {
    one->SetPace(nullptr);
    one->EndStall();
  }
}

void Process::FailRead() { lifetime_.Report(server::Damaged{server::Damage::kRead, "a block has a wrong checksum"}); }

void Process::Terminate() {
  main_->Post([this] {
    if (storage_ != nullptr) return Stop(Ending());
    if (starter_->obstacle().text.empty()) return Terminate();
    is_stopping_ = true;
    starter_->Cancel();
  });
}

void Process::OnEnd(const Ending& ending) {
  if (running().expired()) return;
  if (ending.kind == Ending::Kind::kFail || ending.kind == Ending::Kind::kAbandon)
    return parts_.on_exit(is_stopping_ && storage_ == nullptr ? Ending() : ending);
  main_->PostAfter(ending.delay, [this, ending] { Stop(ending); });
}

void Process::Stop(const Ending& ending) {
  if (std::exchange(is_stopping_, true)) return;
  if (spare_ != nullptr) {
    spare_->Stop();
    return parts_.on_exit(ending);
  }
  member_->PrepareStop([this, ending] {
    main_->Post(
        [this, ending] { node()->Stop([this, ending] { main_->Post([this, ending] { parts_.on_exit(ending); }); }); });
  });
}

}  // namespace regent::sim
