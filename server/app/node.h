// One member of the cluster. Combines the Raft core, the log, the state machine, leases and watches, and implements the
// backend of the services (api/service/backend.h).
//
// Life cycle:
//   1. Open checks the log against the store.
//   2. Start. `ready` runs when an entry of the current term and this member's admission are applied (arrival.h). If
//      the options say so, the node then compares its data with that of the others first (data_comparison.h).
//   3. AwaitPermission. `may_stop` runs when the others keep their quorum without this member, or after a while.
//   4. Stop. `stopped` runs when everything is drained and flushed and the log has its final mark.
//   5. The owner ends the loops, the background pool last, stops the witness, and then destroys the node.
//
// Before it is ready, a node answers Status. It also answers serializable reads and the member list if it has caught up
// before, once it has applied everything that clients had seen from it (arrival.h). All other calls wait for a leader
// until their deadline.
//
// A call that is still in progress when the node stops ends with ErrStopped. If it is a write, it may have happened.
//
// Threads: the functions of Backend may be called from any thread, Start and Stop once each from any thread.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/errors.h"
#include "api/service/backend.h"
#include "server/core/kv/backups.h"
#include "server/core/kv/lease_calls.h"
#include "server/core/kv/reads.h"
#include "server/core/membership/arrival.h"
#include "server/core/membership/bootstrap.h"
#include "server/core/membership/leadership.h"
#include "server/core/membership/quorum_watch.h"
#include "server/core/replica/auto_compactor.h"
#include "server/core/replica/command_format.h"
#include "server/core/replica/lead_offers.h"
#include "server/core/replica/proposer.h"
#include "server/core/replica/replica.h"
#include "server/core/replica/snapshot_exchange.h"
#include "server/core/watch/watch_hub.h"
#include "server/healing/controller/kubernetes_zone.h"
#include "server/healing/controller/membership.h"
#include "server/healing/repair/data_comparison.h"
#include "server/healing/repair/scrub.h"
#include "server/healing/repair/space_alarm.h"
#include "server/healing/repair/space_keeper.h"
#include "server/healing/witness/witness.h"
#include "server/transport/messages/peer_standing.h"

namespace regent::server {

class Node final : public api::Backend {
 public:
  // `recovered`: what opening the log found. DataLoss when log and store contradict each other.
  static absl::StatusOr<std::unique_ptr<Node>> Open(NodeSeams seams, NodeOptions options,
                                                    const storage::RecoveredLog& recovered);
  ~Node() override;

  void Start(Loop::Task ready);               // `ready` runs on the apply loop
  void AwaitPermission(Loop::Task may_stop);  // `may_stop` runs on the raft loop; see StopPermission
  void Stop(Loop::Task stopped);              // `stopped` runs on the log loop

  bool ready() const { return replica_.ready.load(std::memory_order_acquire); }
  bool ShowsState() const override { return replica_.ShowsKeys(); }
  // While set, serializable reads of keys are linearizable: forwarded calls may have shown more than is applied here.
  void SetClientsAhead(bool are_ahead) { replica_.clients_are_ahead.store(are_ahead); }
  bool KeepsStandbys() const override;
  absl::Status CheckProgress() const override;

  api::Header CurrentHeader() const override;
  bool HasLeader() const override { return replica_.driver.leader() != 0; }
  bool ExpectsLeader() const override { return HasLeader() || replica_.driver.had_leader_lately(); }
  std::shared_ptr<const api::AuthState> auth() const override { return seams_.state_machine.auth(); }
  bool IsDowngraded() const override { return directory().view()->settings.is_downgraded; }
  uint64_t applied_index() const override { return replica_.applier.applied().value; }
  void AwaitState(api::Freshness freshness, api::MonotonicTime deadline, api::StatusDone done) override;
  void ProposeAs(api::Identity caller, api::WriteRequest request, api::MonotonicTime deadline,
                 api::Done<api::WriteResult> done) override;
  void CheckLeases(api::LeasesCheck check, api::StatusDone done) override;
  void Reject(api::WriteRequest request, absl::Status why, absl::AnyInvocable<void(absl::Status)> done) override;
  void Range(api::RangeRequest request, api::MonotonicTime deadline, api::Done<api::RangeResult> done) override;
  void OpenRange(api::RangeRequest request, api::MonotonicTime deadline,
                 api::Done<std::unique_ptr<api::SlicedRange>> done) override;
  void ReadTxn(api::TxnRequest request, api::MonotonicTime deadline, api::Done<api::TxnResult> done) override;
  void LeaseKeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done) override;
  void LeaseTimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done) override;
  void LeaseLeases(api::Done<api::LeaseLeasesResult> done) override;
  std::unique_ptr<api::WatchStream> OpenWatch(std::shared_ptr<api::WatchSink> sink) override;
  void MemberList(bool linearizable, api::MonotonicTime deadline, api::Done<std::vector<api::Member>> done) override;
  void Status(api::Done<api::StatusResult> done) override;
  void Alarms(api::AlarmRequest get, api::Done<api::AlarmResult> done) override;
  void Defragment(api::Done<std::monostate> done) override;
  std::unique_ptr<api::SnapshotStream> OpenSnapshot() override { return backups_.Open(); }
  void MoveLeader(uint64_t target, api::Done<std::monostate> done) override;
  void Hash(api::Done<api::HashResult> done) override;
  void HashKv(int64_t revision, api::Done<api::HashKvResult> done) override;

  // As NamedWrites::Find, after it has raised the fence. From any thread.
  void FindWrite(api::WriteName name, MonotonicTime deadline, api::Done<api::WriteResult> done);

  // Sets the gauges that describe the current store. Call it before the metrics are read. From any thread.
  void RefreshMetrics();

  // From the transport, from any thread.
  void Step(raft::Message message);
  void OnNote(raft::NodeId from, PeerNote note);
  void PeerGone(raft::NodeId peer);
  // `by` refused this member, because its cluster continued without it from this entry on.
  void OnLeftBehind(raft::NodeId by, raft::LogEnd continued_from);
  // The other members refuse this one, because they have removed it. Its own log may never say so, so whoever asked this
  // member for the removal is answered now. It takes no part in elections any more.
  void OnRemoved();
  void SetSilent(bool silent) { replica_.driver.SetSilent(silent); }  // see RaftDriver; on the raft loop
  // This member becomes ready without any other. Call it before Start.
  bool StartsAlone() const { return VotesAlone() && !membership_.history.awaits_reports(); }
  absl::Status CheckPeerFormat(raft::NodeId peer, uint8_t readable) const { return format_.CheckPeer(peer, readable); }
  PeerStanding StandingOf(raft::NodeId peer, uint8_t readable) const;

  LeadOffers lead_offers() { return LeadOffers(replica_); }
  // On the raft loop: the term in which this member acts as the leader (0: none), and Proposer::ProposeOwn.
  uint64_t led_term() const { return leadership_.leads() && !replica_.stopping.load() ? replica_.driver.term() : 0; }
  void ProposeOwn(api::WriteRequest body, uint64_t term, absl::AnyInvocable<void(absl::Status)> done) {
    replica_.stopping.load() ? done(api::ErrStopped()) : proposer_.ProposeOwn(std::move(body), term, std::move(done));
  }

  const Directory& directory() const { return membership_.directory; }
  OtherHistories& other_histories() { return membership_.other_histories; }
  Witness& witness() { return witness_; }
  ClusterControl& control() { return membership_; }
  void Join(JoinRequest request, JoinDone done) { membership_.joining.Join(std::move(request), std::move(done)); }
  void OnSpareReport(std::string key, SpareReport report, SpareDone done) {
    membership_.spare_answers.OnReport(std::move(key), std::move(report), std::move(done));
  }

 private:
  Node(NodeSeams seams, NodeOptions options, NodeStart start);

  // Life (node.cc).
  Replica::Events MakeEvents();
  void OnWaitingForQuorum();
  void OnTick();
  void TickFormat();
  void ReviewFormat();
  void OnRole(const raft::RoleChange& change);
  void OnTermApplied(raft::RoleChange change);
  void OnReady();
  void DecideLocal();
  bool VotesAlone() const;  // the newest configuration has no other voter
  void OnCopyRequest(raft::NodeId from, const CopyRequest& request);
  void StopRaft(Loop::Task stopped);
  void StopApply(Loop::Task stopped);

  // Writes (node_calls.cc).
  void ProposeMemberWithoutId(api::MemberAddRequest add, MonotonicTime deadline, api::Done<api::WriteResult> done);
  void Submit(api::Identity caller, api::WriteRequest request, MonotonicTime deadline,
              api::Done<api::WriteResult> done);

  const NodeSeams seams_;
  const NodeOptions options_;
  Loop::Task on_ready_;  // owned by the apply loop after Start

  Leadership leadership_;
  Proposer proposer_;
  WatchHub hub_;
  Replica replica_;
  Reads reads_;
  Backups backups_;
  LeaseCalls leases_;
  AutoCompactor compactor_;
  Membership membership_;
  Arrival arrival_;
  SpaceAlarm space_alarm_;
  SpaceKeeper space_keeper_;
  Scrub scrub_;
  DataComparison comparison_;
  KubernetesZones zones_;
  SnapshotExchange snapshots_;
  QuorumWatch quorum_watch_;
  CommandFormat format_;
  uint8_t reviewed_format_ = replica_.applier.command_format();  // owned by the apply loop
  Witness witness_;
};

}  // namespace regent::server
