// The server of a node without data: a front whose methods forward all calls (server/spare/forwarder.h). Operators' commands
// go to a member, too.
//
// It keeps the member file up to date, and deletes the data of its time as a member when the cluster has enough copies. If
// the cluster wants it as a member, it notes that in the member file, and the next process joins. If no member accepts it, it
// asks as a node that joins would: it may have been retired or removed.
//
// Threads: any.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/addresses.h"
#include "server/config/settings.h"
#include "server/control/certificate_watch.h"
#include "server/front/front.h"
#include "server/runtime/pool.h"
#include "server/spare/forwarder.h"
#include "server/spare_witness.h"
#include "server/start/node_storage.h"

namespace regent::server {

// Also for a node that is still copying the data. `process` must be random. Errors name the unreadable file.
absl::StatusOr<Forwarder::Options> MakeForwarderOptions(const Settings& settings, const MemberFile& file,
                                                        uint64_t process);

class SpareServer final : public api::Health {
 public:
  struct Events {  // as in Server::Events
    std::function<void(const std::vector<std::string>& client_urls)> on_serving;
    std::function<void()> on_waiting_for_quorum, on_removed, on_restart;
  };

  // Everything that is passed by reference must outlive the server.
  SpareServer(const Settings& settings, const NodeStorage& storage, Events events, Metrics& metrics);

  absl::Status Open(BoundAddresses addresses, std::shared_ptr<ResponseMemory> response_memory,
                    std::shared_ptr<RequestMemory> request_memory, uint64_t seed);
  void HandleControl(const HttpRequest& request, bool only_reads, HttpDone done);
  // Required before the destruction, also after an error of Open.
  void Stop();

  bool HasLeader() const override;
  bool ShowsState() const override { return false; }  // a spare is alive, whatever the members do
  bool KeepsStandbys() const override { return true; }
  bool IsDowngraded() const override;
  std::shared_ptr<const api::AuthState> auth() const override;
  void Range(api::RangeRequest request, MonotonicTime deadline, api::Done<api::RangeResult> done) override;
  void Status(api::Done<api::StatusResult> done) override;

 private:
  void RefreshMetrics();
  // On the thread `keeper_`:
  void OnAnswer(const SpareAnswer& answer);
  void Watch();
  void AskCluster();
  void Remember(const std::vector<ListedMember>& members);
  void BecomeMember();

  const Settings settings_;
  storage::Files& files_;
  const Events events_;
  Metrics& metrics_;
  std::function<SpareReport()> describe_;  // from any thread
  std::atomic<bool> has_former_data_{true};
  std::atomic<bool> is_ending_{false};
  Pool keeper_{"keeper", 1};  // waits for the disk and for questions to the cluster
  Pool calls_{"calls", 1};
  CertificateWatch certificates_;
  std::unique_ptr<Forwarder> forwarder_;
  std::unique_ptr<SpareWitness> witness_;  // null: the peer port could not be opened
  std::unique_ptr<Front> front_;

  // Owned by `keeper_`:
  MemberFile file_;
  MonotonicTime write_file_at_;  // again, in case it is damaged
  MonotonicTime ask_at_;
  bool has_served_ = false;
};

}  // namespace regent::server
