// Lets clients use Regent during a live move, an online migration from a running etcd or kine (the *source*). This
// backend stands between the API's services and the node. Until the switch to Regent, it forwards the calls for keys,
// leases and watches to the source; move_routes.h has the rules. All other calls, such as those for members and alarms,
// concern this cluster and go to the node.
//
// The source sees only the move's credentials, which have the role root. So Regent checks the clients' permissions: the
// services check reads, watches and renewals as always. Writes are normally checked by the state machine, which a
// forwarded write does not reach, so this class checks them. Clients see this cluster's login tokens, and its IDs in
// response headers, both before and after the switch.
//
// Only an empty store can start a move. Once the store has keys and no move, the backend is *settled*: it passes all
// calls directly to the node, for good.
//
// Threads: any.
#pragma once

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "server/features/move/forwarding_reports.h"

namespace regent::server {

class RoutedWatch;

class MovingBackend final : public api::Backend {
 public:
  using Slices = std::unique_ptr<api::SlicedRange>;

  MovingBackend(MoveContext& context, ForwardingReports& reports) : context_(context), reports_(reports) {}

  // Calls RoutedWatch::Review on every open watch stream, which ends the streams that are on the wrong side. Call it
  // after each change of the move's state, and several times a second.
  void ReviewWatches();

  // These calls are routed to the source or to the node. api::Backend describes them.
  void ProposeAs(api::Identity caller, api::WriteRequest request, MonotonicTime deadline,
                 api::Done<api::WriteResult> done) override;
  void Range(api::RangeRequest request, MonotonicTime deadline, api::Done<api::RangeResult> done) override {
    RouteRange(nullptr, std::move(request), deadline, std::move(done));
  }
  void RangeFor(const api::Call& client, api::RangeRequest&& request, MonotonicTime deadline,
                api::Done<api::RangeResult>&& done) override {
    RouteRange(&client, std::move(request), deadline, std::move(done));
  }
  void OpenRange(api::RangeRequest request, MonotonicTime deadline, api::Done<Slices> done) override {
    RouteSlices(nullptr, std::move(request), deadline, std::move(done));
  }
  void OpenRangeFor(const api::Call& client, api::RangeRequest&& request, MonotonicTime deadline,
                    api::Done<Slices>&& done) override {
    RouteSlices(&client, std::move(request), deadline, std::move(done));
  }
  void ReadTxn(api::TxnRequest request, MonotonicTime deadline, api::Done<api::TxnResult> done) override {
    RouteTxn(nullptr, std::move(request), deadline, std::move(done));
  }
  void ReadTxnFor(const api::Call& client, api::TxnRequest&& request, MonotonicTime deadline,
                  api::Done<api::TxnResult>&& done) override {
    RouteTxn(&client, std::move(request), deadline, std::move(done));
  }
  void LeaseKeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done) override;
  void LeaseTimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done) override;
  void LeaseLeases(api::Done<api::LeaseLeasesResult> done) override;
  std::unique_ptr<api::WatchStream> OpenWatch(std::shared_ptr<api::WatchSink> sink) override;
  // Reports the source's version until the move is finished, because kube-apiserver chooses its features by the
  // version.
  void Status(api::Done<api::StatusResult> done) override;
  // The snapshot first waits until the store has caught up with the source.
  std::unique_ptr<api::SnapshotStream> OpenSnapshot() override;

  // These calls always go to the node.
  bool HasLeader() const override { return node_.HasLeader(); }
  bool ExpectsLeader() const override { return node_.ExpectsLeader(); }
  bool ShowsState() const override { return node_.ShowsState(); }
  bool KeepsStandbys() const override { return node_.KeepsStandbys(); }
  bool IsDowngraded() const override { return node_.IsDowngraded(); }
  std::shared_ptr<const api::AuthState> auth() const override { return node_.auth(); }
  api::Header CurrentHeader() const override { return node_.CurrentHeader(); }
  uint64_t applied_index() const override { return node_.applied_index(); }
  void AwaitState(api::Freshness freshness, MonotonicTime deadline, api::StatusDone done) override {
    node_.AwaitState(freshness, deadline, std::move(done));
  }
  void Reject(api::WriteRequest request, absl::Status why, api::StatusDone done) override {
    node_.Reject(std::move(request), std::move(why), std::move(done));
  }
  void CheckLeases(api::LeasesCheck check, api::StatusDone done) override {
    node_.CheckLeases(std::move(check), std::move(done));
  }
  void MemberList(bool linearizable, MonotonicTime deadline, api::Done<std::vector<api::Member>> done) override {
    node_.MemberList(linearizable, deadline, std::move(done));
  }
  void Alarms(api::AlarmRequest get, api::Done<api::AlarmResult> done) override { node_.Alarms(get, std::move(done)); }
  void Hash(api::Done<api::HashResult> done) override { node_.Hash(std::move(done)); }
  void HashKv(int64_t revision, api::Done<api::HashKvResult> done) override { node_.HashKv(revision, std::move(done)); }
  void Defragment(api::Done<std::monostate> done) override { node_.Defragment(std::move(done)); }
  void MoveLeader(uint64_t target, api::Done<std::monostate> done) override {
    node_.MoveLeader(target, std::move(done));
  }

 private:
  bool IsSettled();
  void RouteRange(const api::Call* client, api::RangeRequest&& request, MonotonicTime deadline,
                  api::Done<api::RangeResult>&& done);
  void RouteSlices(const api::Call* client, api::RangeRequest&& request, MonotonicTime deadline,
                   api::Done<Slices>&& done);
  void RouteTxn(const api::Call* client, api::TxnRequest&& request, MonotonicTime deadline,
                api::Done<api::TxnResult>&& done);
  void PrepareForKine(const api::WriteRequest& write, api::StatusDone done);
  void Authorize(const SourceMember& member, const api::Identity& caller,
                 std::shared_ptr<const api::WriteRequest> write, api::StatusDone done);

  MoveContext& context_;
  ForwardingReports& reports_;
  api::Backend& node_ = context_.node;
  std::atomic<bool> is_settled_{false};
  Mutex mutex_;
  std::vector<std::weak_ptr<RoutedWatch>> watches_ ABSL_GUARDED_BY(mutex_);  // may include ended streams
};

}  // namespace regent::server
