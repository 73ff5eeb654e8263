#include "server/transport/peer/system_host.h"

#include <future>
#include <list>
#include <memory>
#include <system_error>
#include <utility>

#include "server/base/net/own_address.h"
#include "server/base/net/public_key.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/thread_loop.h"
#include "server/transport/peer/address_keeper.h"
#include "server/transport/peer/address_rules.h"
#include "server/transport/peer/fetch_members.h"
#include "server/transport/peer/join_cluster.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

class KeyFiles final : public OwnKey {
 public:
  explicit KeyFiles(const Settings& settings) : settings_(settings) {}

  absl::Status Ensure() override { return EnsurePeerCertificate(settings_); }
  std::string Read() override { return ReadSelfKey(folder_); }
  absl::Status Restore(const std::string& private_key) override { return RestoreSelfKey(folder_, private_key); }
  absl::Status Remove() override { return RemoveSelfCertificate(folder_); }
  absl::StatusOr<std::string> Digest() override { return FileKeyDigest(SelfCertificatePath(folder_)); }

 private:
  const Settings settings_;
  const std::string folder_ = PeerFixtures(settings_);
};

class SocketQuestions final : public Questions {
 public:
  SocketQuestions(std::optional<TlsOptions> tls, OfferUrls offer) : tls_(std::move(tls)), offer_(std::move(offer)) {}

  void AskForMembers(api::Member node, std::chrono::milliseconds timeout_each, Loop& loop, MembersDone done) override {
    Ask([=, this] { return FetchMembers(ParsePeerUrls(node.peer_urls), tls_, timeout_each, node.key); }, NoThread(),
        loop, std::move(done));
  }
  void AskToJoin(JoinTarget target, JoinRequest request, std::chrono::milliseconds timeout, Loop& loop,
                 JoinDone done) override {
    Ask([=, this] { return JoinCluster(target, tls_.value_or(TlsOptions()), request, timeout, offer_); }, NoThread(),
        loop, std::move(done));
  }
  void AskForHistory(api::Member node, HistorySummary question, std::chrono::milliseconds timeout_each, Loop& loop,
                     HistorySummaryDone done) override {
    Ask([=, this] { return AskForHistorySummary(node, question, tls_.value_or(TlsOptions()), timeout_each); },
        std::nullopt, loop, std::move(done));
  }
  void AskForRoll(JoinTarget target, std::chrono::milliseconds timeout, Loop& loop, RollDone done) override {
    Ask([=, this] { return ExchangeRollCall(target, tls_.value_or(TlsOptions()), timeout); }, NoThread(), loop,
        std::move(done));
  }

  void Drain() override {
    std::list<std::future<void>> running;  // its destructor waits
    const MutexLock lock(mutex_);
    running.swap(running_);
  }

 private:
  static absl::Status NoThread() { return absl::UnavailableError("this process cannot create another thread"); }

  // `failure`: the answer if the question cannot be asked.
  template <typename Question, typename Failure, typename Done>
  void Ask(Question question, Failure failure, Loop& loop, Done done) {
    const auto shared = std::make_shared<Done>(std::move(done));
    try {
      const MutexLock lock(mutex_);
      running_.remove_if([](const std::future<void>& one) {
        return one.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
      });
      running_.push_back(std::async(std::launch::async, [question = std::move(question), &loop, shared] {
        ThreadLoop::NeverHelpOnThisThread();  // the task may ask the next question, or wait for this one
        loop.Post([answer = question(), shared]() mutable { (*shared)(std::move(answer)); });
      }));
    } catch (const std::system_error&) {
      loop.Post([failure = std::move(failure), shared] { (*shared)(failure); });
    }
  }

  const std::optional<TlsOptions> tls_;
  const OfferUrls offer_;
  Mutex mutex_;
  std::list<std::future<void>> running_ ABSL_GUARDED_BY(mutex_);
};

class SystemHost final : public Host {
 public:
  explicit SystemHost(const Settings& settings)
      : key_(settings), questions_(PeerTls(settings), [this, settings](const std::string& member) {
          return PeerUrlsAt(settings, OfferedAddress(settings, *this, {member}));
        }) {}

  OwnKey& key() override { return key_; }
  Questions& questions() override { return questions_; }
  absl::StatusOr<std::unique_ptr<TcpTransport>> OpenTransport(TransportOptions options, Metrics& metrics) override {
    return TcpTransport::Open(std::move(options), metrics);
  }
  absl::StatusOr<std::unique_ptr<BroadcastSocket>> OpenBroadcasts(uint16_t port) override {
    return BroadcastSocket::Open(port);
  }
  absl::StatusOr<std::string> OwnAddress() override { return server::OwnAddress(); }
  std::string AddressTowards(const std::string& other) override { return server::AddressTowards(other); }
  std::vector<CardAddress> CardAddresses() override { return server::CardAddresses(); }
  std::map<std::string, std::string> LocalAddresses() override { return server::LocalAddresses(); }
  std::unique_ptr<StoppableLoop> NewLoop(const std::string& name) override {
    return std::make_unique<ThreadLoop>(ThreadLoop::Options{.name = name});
  }
  double UnixSeconds() override { return server::UnixSeconds(); }

 private:
  KeyFiles key_;
  SocketQuestions questions_;
};

}  // namespace

std::unique_ptr<Host> OpenSystemHost(const Settings& settings) { return std::make_unique<SystemHost>(settings); }

}  // namespace regent::server
