#include "server/app/member_runtime.h"

#include <algorithm>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/admin/describe.h"
#include "server/app/log_keeper.h"
#include "server/base/runtime/random.h"
#include "server/core/membership/find_member.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr Duration kCheckMemberFile = std::chrono::seconds(10);

}  // namespace

MemberRuntime::MemberRuntime(const Parts& parts) : parts_(parts) {
  if (RepairsItself(parts.settings)) member_file_.emplace(parts.settings, parts.storage);
}

absl::StatusOr<std::unique_ptr<MemberRuntime>> MemberRuntime::Open(const Parts& parts, NodeOptions options,
                                                                   std::vector<PeerUrl> listen) {
  std::unique_ptr<MemberRuntime> opened(new MemberRuntime(parts));
  MemberRuntime& runtime = *opened;
  NodeStorage& storage = parts.storage;
  const Loops& loops = parts.loops;
  Random random(parts.seed);
  PeerNetwork::Events events{.on_refused = std::bind_front(&MemberRuntime::OnRefused, &runtime),
                             .on_changed = [&runtime] { runtime.UpdateMemberFile(); }};
  REGENT_ASSIGN_OR_RETURN(runtime.network_,
                          PeerNetwork::Open({parts.settings, storage, loops.raft, std::move(events), parts.mutants},
                                            std::move(listen), random.Next(), parts.metrics));
  options.key = runtime.network_->key();
  options.current_peer_urls = [&runtime] { return runtime.network_->CurrentPeerUrls(); };
  options.on_members = [&runtime](const std::vector<api::Member>& members) { runtime.network_->SetMembers(members); };
  options.can_be_repaired = [&runtime] { return runtime.parts_.lifetime.self_help() == SelfHelp::kRepairs; };
  options.on_event = std::bind_front(&MemberRuntime::OnNodeEvent, &runtime);
  options.on_fatal = [&runtime](const std::string& why) { runtime.parts_.lifetime.Report(Failed{why}); };
  options.on_applied = [&runtime](const AppliedChange& change) { runtime.features_->all().OnApplied(change); };
  options.on_takeover = [&runtime](bool is_pending) { runtime.features_->all().OnTakeover(is_pending); };
  options.on_offer_to_lead = [&runtime](uint64_t member) { runtime.features_->OnOfferToLead(member); };
  const NodeSeams seams{.raft_loop = loops.raft,
                        .log_loop = loops.log,
                        .apply_loop = loops.apply,
                        .watch_loop = loops.watch,
                        .background = loops.background,
                        .log = *storage.log,
                        .state_machine = *storage.state_machine,
                        .transport = runtime.network_->transport(),
                        .seed = random.Next(),
                        .metrics = parts.metrics,
                        .reserve = storage.reserve.get(),
                        .snapshots = storage.snapshots.get(),
                        .calls = loops.calls,
                        .disk_reads = loops.disk_reads,
                        .client_jobs = loops.client_jobs,
                        .safety = loops.safety};
  runtime.log_keeper_ = std::make_unique<LogKeeper>(
      LogKeeper::Parts{storage, loops.log, loops.background, options.on_fatal, options.mutants});
  const Duration request_timeout = options.request_timeout();
  const bool compacts = !options.compaction.off();
  REGENT_ASSIGN_OR_RETURN(runtime.node_, Node::Open(seams, std::move(options), storage.recovered));
  runtime.features_ = std::make_unique<Features>(
      Features::Parts{parts.features, parts.settings, storage, *runtime.node_, seams, request_timeout, compacts},
      random);
  return opened;
}

MemberRuntime::~MemberRuntime() = default;

void MemberRuntime::PrepareStop(Loop::Task may_stop) {
  features_->all().PrepareStop(
      [this, may_stop = std::move(may_stop)]() mutable { node_->AwaitPermission(std::move(may_stop)); });
}

void MemberRuntime::FinishLog() { log_keeper_->Finish(); }

void MemberRuntime::OnLoopsStopped() {
  features_->all().OnLoopsStopped();
  node_->witness().Stop();
}

// Messages from other members must find a running node. If no other member votes, the network starts after the log is applied:
// until then, the store may list members that `regent recover` gave up. This one has a later term and would disturb them.
void MemberRuntime::Start(Events events) {
  events_ = std::move(events);
  parts_.lifetime.SetRole({.node_id = parts_.storage.facts.identity.node_id, .last = [this] { return Conclude(); }});
  // Before any member can connect, and before the loop runs that reports changes of the members.
  network_->Attach(*node_, parts_.storage.state_machine->Members());
  const bool starts_alone = node_->StartsAlone();
  node_->Start([this] {
    parts_.loops.raft.Post([this] {  // behind the task that tells the network who the members are
      // Under the lock, so that StopNetwork cannot overtake it.
      if (const MutexLock lock(mutex_); std::exchange(may_start_network_, false)) StartNetwork();
      UpdateMemberFile();
    });
    features_->all().OnReady();
    events_.on_ready();
  });
  features_->all().Start();
  log_keeper_->Start();
  if (const MutexLock lock(mutex_); starts_alone || !std::exchange(may_start_network_, false)) return;
  StartNetwork();  // without the lock, because it may run the task above. StopNetwork follows on this thread
}

void MemberRuntime::StartNetwork() {
  network_->Start(events_.on_http2);
  if (member_file_.has_value()) parts_.loops.raft.Post([this] { CheckMemberFile(); });
}

void MemberRuntime::StopNetwork() {
  {
    const MutexLock lock(mutex_);
    may_start_network_ = false;
  }
  network_->Stop();
}

// ---- events that end the process -----------------------------------------------------------------------------------

void MemberRuntime::OnNodeEvent(NodeEvent event) {
  std::visit(
      [this]<typename One>(One& one) {
        if constexpr (std::is_same_v<One, WasLeftBehind>) {
          Return(one);
        } else if constexpr (std::is_same_v<One, BecameSpare>) {
          parts_.loops.safety.Post([this] { parts_.lifetime.Report(BecameSpare()); });
        } else {
          parts_.lifetime.Report(std::move(one));
        }
      },
      event);
}

// On the transport's thread, which waits for the disk only if the process ends at once.
void MemberRuntime::OnRefused(Refused refused) {
  if (refused.reaction == Reaction::kLeave) node_->OnRemoved();
  const bool stops_in_order = refused.reaction == Reaction::kLeave || refused.reaction == Reaction::kBeSpare;
  auto report = [this, refused = std::move(refused)] { parts_.lifetime.Report(refused); };
  stops_in_order ? parts_.loops.apply.Post(std::move(report)) : report();
}

void MemberRuntime::Return(const WasLeftBehind& event) {
  // After a crash, the store may lack the member, but the log names it.
  const std::vector<api::Member> members = node_->directory().ForJoiners();
  std::vector<api::Member> asked = network_->later_members();
  if (const api::Member* const found = FindMember(members, event.by.value)) asked.insert(asked.begin(), *found);
  if (asked.empty() && !member_file_.has_value()) return;
  // From now on, the data may be given up at any moment. Otherwise, this member could elect a leader together with other
  // lost members, and acknowledge writes. With a later history, the history guard prevents that.
  if (event.by_recovery) node_->SetSilent(true);
  parts_.loops.safety.Post([this, asked = std::move(asked)] {
    join_client_.AskToReturn(
        parts_.storage.facts.identity.node_id, asked,
        [this](absl::StatusOr<ReturnRequest> request) { parts_.lifetime.Report(AskedToReturn{std::move(request)}); });
  });
}

void MemberRuntime::Recover(absl::AnyInvocable<void(absl::Status)> done) {
  node_->control().ReadStatus([this, done = std::move(done)](const ClusterStatus& status) mutable {
    const auto responding = static_cast<size_t>(
        std::ranges::count_if(Voters(status), [](const MemberStatus* voter) { return Responds(*voter); }));
    parts_.loops.apply.Post([this, responding, done = std::move(done)]() mutable {
      const Ending ending =
          parts_.lifetime.Report(RecoveryRequested{static_cast<int64_t>(host_.UnixSeconds()), responding});
      if (ending.kind == Ending::Kind::kRestart) return done(absl::OkStatus());
      done(absl::FailedPreconditionError(ending.reason.empty() ? "the server is about to end" : ending.reason));
    });
  });
}

LastKnowledge MemberRuntime::Conclude() {
  LastKnowledge last{.member_keys = KeysOf(node_->directory().view()->members)};
  if (!member_file_.has_value()) return last;
  last.member_file = member_file_->Close();
  SetPeers(node_->directory().ForJoiners(), last.member_file);
  last.member_file.history = network_->history();
  return last;
}

// ---- the member file -----------------------------------------------------------------------------------------------

void MemberRuntime::CheckMemberFile() {
  parts_.loops.raft.PostAfter(kCheckMemberFile, [this] { CheckMemberFile(); });
  UpdateMemberFile();
}

void MemberRuntime::UpdateMemberFile() {
  if (!member_file_.has_value() || !node_->ready()) return;
  parts_.loops.safety.Post([this, interfaces = network_->interfaces(), spares = network_->spares()] {
    member_file_->Update([&] {
      const std::shared_ptr<const ClusterView> view = node_->directory().view();
      return MemberFileKeeper::Seen{view->members, view->settings.healing, interfaces, view->terms,
                                    spares,        network_->history()};
    });
  });
}

}  // namespace regent::server
