#include "tests/sim/process.h"

#include <utility>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/life/member_options.h"
#include "server/start/joining_node.h"
#include "tests/sim/file_engine.h"
#include "tests/sim/machine.h"

namespace regent::sim {

using server::Ending;

class Process::Channel final : public server::MemberChannel {
 public:
  Channel(std::string to, std::string with_key) : address(std::move(to)), key(std::move(with_key)) {}

  // A machine that has lost its power closes no connection.
  bool is_connected() const override { return plug != nullptr && (!port.expired() || !plug->has_power); }
  MonotonicTime heard() const override { return heard_at; }

  const std::string address, key;
  const Plug* plug = nullptr;
  std::weak_ptr<PeerPort*> port;
  MonotonicTime heard_at;
};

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
      lifetime_(settings_, *parts_.disks, std::bind_front(&Process::OnEnd, this), world_.mutants.node),
      starter_(std::make_unique<server::Starter>(settings_, MakeStorageParts(), *main_, world_.random(), metrics_)) {
  main_->Post([this] {
    const absl::Status usable = server::CheckJoinTarget(settings_, *parts_.disks);
    usable.ok() ? starter_->Start(std::bind_front(&Process::OnStarted, this)) : OnStarted(usable);
  });
}

Process::~Process() {
  host_->KillLoops();
  if (member_ != nullptr) member_->StopArchive();
}

server::StorageParts Process::MakeStorageParts() {
  const StoreMutants& mutants = world_.mutants.store;
  Disks& disks = *parts_.disks;
  server::NodeOptions small;
  UseSmallMemberLimits(small);
  server::StorageParts parts{
      .files = parts_.disks,
      .open_engine = [&disks](const std::string& folder,
                              uint64_t generation) { return OpenFileEngine(disks, folder, generation); },
      .state_machine = {.mutant_start_raises_auth_revision = mutants.start_raises_auth_revision,
                        .mutant_snapshot_keeps_users = mutants.snapshot_keeps_users},
      .log = {.segment_bytes = 256 << 10, .prefill_bytes = 16 << 10},
      .reserve = {.bytes = 16 << 10, .for_start_bytes = 4 << 10},
      .host = host_,
      .check_store = [&disks](std::string folder) { return CheckFileEngine(disks, std::move(folder)); },
      .snapshots = small.snapshots,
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
  parts_.traits.adjust(options);
  server::ArchiveOptions archive = parts_.traits.archive(*host_);
  archive.mutants = world_.mutants.archive;
  const server::MemberLife::Loops loops{*loops_[0], *loops_[1], *loops_[2], *loops_[3], *loops_[4]};
  REGENT_ASSIGN_OR_RETURN(
      member_, server::MemberLife::Open({settings_, *storage_, lifetime_, loops, metrics_, world_.random(),
                                         world_.mutants.peer, std::move(archive), parts_.traits.move(*host_)},
                                        std::move(options), {}));
  control_ = std::make_unique<server::ControlEndpoints>(
      node()->control(), *main_, [this] { return host_->UnixSeconds(); },
      [this](auto done) { member_->Recover(std::move(done)); }, nullptr, nullptr, &member_->archive());
  std::shared_ptr<SimulatedLoop> forwarding;
  if (storage_->was_spare && storage_->member_file.has_value()) {
    forwarding = loops_.emplace_back(host_->NewSimulatedLoop("forwarding"));
    links_ = std::make_unique<server::MemberLinks>(MakeLinkOptions(), MakeCarrier(), *forwarding);
    links_->Start();
  }
  const auto on_ready = [forwarding] {
    if (forwarding != nullptr) forwarding->Kill();
  };
  member_->Start({.on_ready = on_ready, .on_http2 = [](server::ByteStream, const std::string&) {}});
  return absl::OkStatus();
}

// ---- as a spare ----------------------------------------------------------------------------------------------------

void Process::RunSpare() {
  for (const char* name : {"keeper", "forwarding"}) loops_.push_back(host_->NewSimulatedLoop(name));
  spare_ = std::make_unique<server::SpareLife>(
      server::SpareLife::Parts{settings_, *storage_, lifetime_, *loops_[0], metrics_, world_.mutants.node},
      server::SpareLife::Events{.on_serving = [] {}, .on_waiting_for_quorum = [] {}});
  links_ = std::make_unique<server::MemberLinks>(spare_->Connect(MakeLinkOptions()), MakeCarrier(), *loops_[1]);
  spare_->Start(*links_, {});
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

server::MemberLinks::Carrier Process::MakeCarrier() {
  return {.open = [](const server::SocketAddress& address, const std::string& key,
                     Duration) { return std::make_shared<Channel>(address.host, key); },
          .report =
              [this](const server::MemberLinks::Channel& channel, const server::SpareReport& report,
                     MonotonicTime deadline, server::SpareDone done) {
                Report(std::static_pointer_cast<Channel>(channel), report, deadline, std::move(done));
              }};
}

// As server/spare/entrance.h, a member admits only the keys of its cluster.
void Process::Report(const std::shared_ptr<Channel>& channel, const server::SpareReport& report, MonotonicTime deadline,
                     server::SpareDone done) {
  const auto answer = [running = running(), done = std::make_shared<server::SpareDone>(std::move(done))](
                          absl::StatusOr<server::SpareAnswer> result) {
    if (!running.expired()) (*done)(std::move(result));
  };
  const auto failed = [answer] { answer(absl::UnavailableError("the member does not answer")); };
  const auto serve = [=, &world = world_, own = host_->key().Read()](PeerPort& port, const Wires::Reply& reply) {
    const Process* const member = world.process_at(port.plug());
    server::Node* const node = member == nullptr ? nullptr : member->node();
    if (node == nullptr || port.key() != channel->key || node->directory().view()->OwnerOf(own) == 0)
      return reply(failed);
    node->OnSpareReport(
        own, report,
        [=, &world, plug = &port.plug(), at = port.running()](const absl::StatusOr<server::SpareAnswer>& got) {
          if (at.expired()) return;
          reply([=, &world] {
            channel->plug = plug;
            channel->port = at;
            channel->heard_at = world.scheduler.now();
            answer(got);
          });
        });
  };
  world_.wires.Ask(parts_.plug, channel->address, deadline - world_.scheduler.now(), serve, failed);
}

Process* Process::Server() {
  if (node() != nullptr && (links_ == nullptr || node()->ready())) return this;
  const auto channel = links_ == nullptr ? nullptr : std::static_pointer_cast<Channel>(links_->ChannelForCall());
  if (channel == nullptr || channel->port.expired() || channel->plug->address != channel->address) return nullptr;
  return world_.wires.Passes(parts_.plug, *channel->plug) ? world_.process_at(*channel->plug) : nullptr;
}

// ---- commands and the end ------------------------------------------------------------------------------------------

void Process::Command(const std::string& target, std::function<void(int, const std::string&)> done) {
  server::HttpRequest request{.method = "POST"};
  CHECK(server::ParseHttpTarget(target, request)) << target;
  control_->Handle(request, [running = running(), done = std::move(done)](const server::HttpResponse& response) {
    for (const auto& [name, value] : response.headers) {
      if (name == "Regent-Exit" && !running.expired()) done(std::stoi(value), response.body);
    }
  });
}

void Process::FailRead() { lifetime_.Report(server::Damaged{server::Damage::kRead, "a block has a wrong checksum"}); }

void Process::Terminate() {
  main_->Post([this] {
    if (storage_ != nullptr) return Stop(Ending());
    if (starter_->obstacle().empty()) return Terminate();
    is_stopping_ = true;
    starter_->Cancel();
  });
}

void Process::OnEnd(const Ending& ending) {
  if (running().expired()) return;
  if (ending.kind == Ending::Kind::kFail)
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
