// Every method on every route, in every trouble. A call must end as it does on a sound member, except as `Expected` says.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "glog/logging.h"
#include "server/features/move/source_wire.h"
#include "tests/sim/node_client.h"
#include "tests/sim/simulated_etcd.h"

namespace regent::sim {
namespace {

using Facts = api::MethodFacts;
using std::chrono::milliseconds;
using std::chrono::seconds;

enum class Way : uint8_t { kOwnNode, kSpare, kNewStandby, kSlowDisk, kEtcd, kKine };
enum class Trouble : uint8_t {
  kNone,
  kNoPermission,
  kPassedDeadline,
  kCancelled,
  kLostBefore,
  kLostAfter,
  kOversized,
  kFullQueue
};
constexpr const char* kWayNames[] = {"OwnNode", "Spare", "NewStandby", "SlowDisk", "Etcd", "Kine"};
constexpr const char* kTroubleNames[] = {"None",       "NoPermission", "PassedDeadline", "Cancelled",
                                         "LostBefore", "LostAfter",    "Oversized",      "FullQueue"};

constexpr char kAnswered[] = "answered", kUnanswered[] = "unanswered", kUnavailable[] = "unavailable";
using CallResults = std::map<std::string_view, std::string>;  // by path

bool IsMove(Way way) { return way == Way::kEtcd || way == Way::kKine; }
bool Is(const Facts& method, std::string_view name) {
  return method.path().ends_with(absl::StrCat("/", std::string(name)));
}

// All other calls stay on the node. kine has no users, and of the writes only Kubernetes' transactions.
bool Takes(Way way, const Facts& method) {
  if (way == Way::kKine) return Is(method, "Range") || Is(method, "RangeStream") || Is(method, "Txn");
  if (way == Way::kEtcd && Is(method, "Authenticate")) return false;
  return way < Way::kSlowDisk || method.subject == Facts::Subject::kData;
}

// `usual`: on a sound member. Empty: anything may happen.
std::string Expected(Way way, Trouble trouble, const Facts& method, const std::string& usual) {
  const bool is_unary = method.shape == Facts::Shape::kUnary, writes = method.effect != Facts::Effect::kReads;
  const bool is_about_lease = method.path().starts_with("/etcdserverpb.Lease/");
  if (way == Way::kKine && writes && (trouble == Trouble::kLostAfter || trouble == Trouble::kOversized))
    return usual;  // it asks its cluster first, so it comes later
  switch (trouble) {
    case Trouble::kNone:
    case Trouble::kNoPermission:
      return usual;
    case Trouble::kPassedDeadline:
    case Trouble::kCancelled:
      if (way == Way::kOwnNode || !is_unary) return "";         // the engine ends them
      if (IsMove(way) && is_about_lease && !writes) return "";  // the backend learns no deadline for them
      if (IsMove(way) && trouble == Trouble::kCancelled && writes) return "";  // as on a member, a write goes on
      return kUnanswered;
    case Trouble::kLostBefore:
      return usual;
    case Trouble::kLostAfter:
      if (way == Way::kOwnNode) return usual;
      if (IsMove(way)) return writes ? kUnavailable : is_unary ? usual : "";
      if (!is_unary) return kUnavailable;
      return writes && method.subject != Facts::Subject::kData ? kUnavailable : usual;  // it has no name
    case Trouble::kOversized:
      return (way == Way::kSpare || way == Way::kNewStandby) && (Is(method, "Range") || Is(method, "Txn"))
                 ? server::ErrResponseTooLargeToForward().ToString()
                 : usual;
    case Trouble::kFullQueue:
      if (way == Way::kOwnNode) return usual;
      if (!is_unary && way == Way::kSlowDisk) return "";  // it stays here, and may wait for the disk
      if (IsMove(way) && Is(method, "LeaseKeepAlive")) return "";
      return is_unary || (IsMove(way) && Is(method, "RangeStream")) ? api::ErrTooManyRequests().ToString()
                                                                    : kUnavailable;
  }
  return "";
}

class Stage {
 public:
  Stage(Way way, Trouble trouble) : way_(way), trouble_(trouble) {}
  ~Stage() { site_.Close(); }

  CallResults Play() {
    Build();
    if (site_.verdict().broken()) return {{"", site_.verdict().what()}};
    Installation* const target = FindTarget();
    if (trouble_ == Trouble::kLostBefore) Lose(target, /*loses_power=*/false);
    if (trouble_ == Trouble::kFullQueue) {
      // A write for kine asks its cluster first, so the queue must stay full for that long.
      if (way_ == Way::kKine) etcd_->faults().delays_ranges = true;
      const auto read = server::RangeOnSource({.key = "k"});
      for (int call = 0; call < 100; ++call) ClientCall::Start(entry_->process(), {read.path, read.message});
      for (int call = 0; call < 100; ++call) ClientCall::Start(entry_->process(), {server::kSourceWatch, ""});
    }
    std::map<std::string_view, std::shared_ptr<ClientCall>> calls;
    for (const Facts& method : api::AllMethods()) {
      if (Takes(way_, method)) calls[method.path()] = ClientCall::Start(entry_->process(), RequestOf(method));
    }
    if (trouble_ == Trouble::kLostAfter) Lose(target, /*loses_power=*/true);
    site_.RunFor(seconds(9));
    CallResults endings;
    for (const auto& [path, call] : calls) endings[path] = EndingOf(*call);
    return endings;
  }

 private:
  void Build() {
    site_.clients().SetPaused(true);
    if (IsMove(way_)) etcd_.emplace(site_, way_ == Way::kKine ? SourceKind::kKine : SourceKind::kEtcd);
    site_.prepare = [this](Installation& machine) {
      if (IsMove(way_))
        machine.traits().move = [this, &machine](SimulatedHost& host) { return etcd_->OptionsFor(machine, host); };
      server::UpstreamLimits& limits = machine.traits().upstream;
      if (trouble_ == Trouble::kFullQueue)
        limits = {.call_bytes_max = 4 * server::Upstream::kCallBytes, .waiting_max = 8};
      if (trouble_ == Trouble::kOversized)
        limits = {.response_bytes_max = 200'000, .responses = std::make_shared<server::ResponseMemory>(400'000)};
    };
    Installation& first = site_.Init();
    site_.Command(first, "/set?standbys=0");
    site_.Command(first, "/set?voters=5");
    const std::string token = site_.IssueToken(first);
    for (int more = 5; more > 0; --more) site_.Join(site_.Add(), token);
    Await([this] { return site_.FindFlaw().empty() && site_.followers().size() == 4 && site_.spares().size() == 1; });
    if (site_.verdict().broken()) return;
    Fill(IsMove(way_) ? *etcd_->node() : *site_.leader().node());
    entry_ = way_ == Way::kSpare || way_ == Way::kNewStandby ? site_.spares()[0] : site_.followers()[0];
    if (way_ == Way::kNewStandby) {
      entry_->plug().accepts_no_connections = true;
      site_.Command(*entry_, "/set?standbys=1");
      Await([this] { return entry_->node() != nullptr; });
    } else if (way_ == Way::kSlowDisk) {
      entry_->process()->HangDisk(seconds(trouble_ == Trouble::kOversized ? 6 : 15));
      Put(*site_.leader().node(), "other", 1);
    } else if (IsMove(way_)) {
      entry_->process()->Command(
          {.method = "POST", .path = "/move/start", .body = storage::EncodeMoveSource(SimulatedEtcd::Source())},
          [](const server::HttpResponse&) {});
      site_.RunFor(seconds(30));
    }
    site_.RunFor(seconds(2));
  }

  void Await(const std::function<bool()>& holds) {
    for (int left = 1000; !holds() && !site_.verdict().broken(); --left)
      left == 0 ? site_.verdict().Broken("the site is not built") : site_.RunFor(milliseconds(200));
  }
  void Put(server::Node& node, const std::string& key, size_t bytes) {
    node.ProposeAs({api::kRootName, UINT64_MAX}, api::PutRequest{.key = key, .value = std::string(bytes, 'x')},
                   MonotonicTime::max(), [](const auto&) {});
    site_.RunFor(milliseconds(50));
  }
  void Fill(server::Node& node) {
    for (int key = 0; key < 30; ++key) Put(node, absl::StrCat("/k", key), trouble_ == Trouble::kOversized ? 10'000 : 1);
    if (way_ != Way::kKine) EnableGuest(site_, node);
  }

  // On a member's own route, another member is lost.
  Installation* FindTarget() {
    const auto read = server::RangeOnSource({.key = "k"});
    ClientCall::Start(entry_->process(), {read.path, read.message});
    site_.RunFor(milliseconds(100));
    const auto found =
        std::ranges::find_if(site_.all(), [](Installation* one) { return one->process()->has_relayed(); });
    EXPECT_EQ(found == site_.all().end(), way_ == Way::kOwnNode || IsMove(way_));
    return found == site_.all().end() ? &site_.leader() : *found;
  }
  void Lose(Installation* target, bool loses_power) {
    if (!IsMove(way_)) return loses_power ? target->SwitchOff() : target->Kill();
    etcd_->SwitchOff();
    etcd_->SwitchOn();
  }

  // Root would change the cluster with the calls that are not for data.
  ClientCall::Request RequestOf(const Facts& method) const {
    const api::RangeRequest list{.key = "/k", .range_end = "/l"};
    const api::PutRequest put{.key = "/new"};
    const api::TxnRequest create{.compare = {{.target = api::Compare::Target::kMod, .key = put.key}}, .success = {put}};
    const std::map<std::string_view, std::string> messages = {
        {"Range", server::RangeOnSource(list).message},
        {"RangeStream", server::RangeOnSource(list).message},
        {"Put", server::WriteOnSource(api::PutRequest{.key = "/put"}).message},
        {"DeleteRange", server::WriteOnSource(api::DeleteRangeRequest{.key = "/absent"}).message},
        {"Txn",
         server::TxnOnSource(trouble_ == Trouble::kOversized ? api::TxnRequest{.success = {list}} : create).message},
        {"Compact", server::WriteOnSource(api::CompactionRequest{.revision = {2}}).message},
        {"Watch",
         method.subject == Facts::Subject::kData ? server::EncodeWatchRequest(api::WatchCreate{.key = "/k"}) : ""},
        {"LeaseGrant", server::WriteOnSource(api::LeaseGrantRequest{.ttl = 60}).message}};
    const auto message = messages.find(method.path().substr(method.path().rfind('/') + 1));
    const bool is_root = method.subject == Facts::Subject::kData && trouble_ != Trouble::kNoPermission;
    return {.path = method.path(),
            .message = message == messages.end() ? "" : message->second,
            .user = is_root ? api::kRootName : kGuest,
            .deadline = trouble_ == Trouble::kPassedDeadline ? site_.now() - milliseconds(1) : MonotonicTime::max(),
            .is_cancelled = trouble_ == Trouble::kCancelled};
  }

  std::string EndingOf(ClientCall& call) const {
    const std::optional<absl::Status> status = call.status();
    if (!status.has_value()) return call.responses.empty() ? "silent" : kAnswered;
    if (status->ok()) return kAnswered;
    const bool has_gone = trouble_ == Trouble::kPassedDeadline || trouble_ == Trouble::kCancelled;
    if (has_gone && (absl::IsCancelled(*status) || absl::IsDeadlineExceeded(*status) || *status == api::ErrTimeout()))
      return kUnanswered;
    return absl::IsUnavailable(*status) ? kUnavailable : status->ToString();
  }

  const Way way_;
  const Trouble trouble_;
  const Mutants none_{};
  Site site_{1, none_};
  std::optional<SimulatedEtcd> etcd_;
  Installation* entry_ = nullptr;
};

class Routes : public ::testing::TestWithParam<std::tuple<int, int>> {};

TEST_P(Routes, EachMethodEndsAsOnASoundMember) {
  FLAGS_minloglevel = google::FATAL;
  const auto way = static_cast<Way>(std::get<0>(GetParam()));
  const auto trouble = static_cast<Trouble>(std::get<1>(GetParam()));
  static const CallResults kUsual = Stage(Way::kOwnNode, Trouble::kNone).Play();
  static const CallResults kRefused = Stage(Way::kOwnNode, Trouble::kNoPermission).Play();
  ASSERT_EQ(kUsual.at("/etcdserverpb.KV/Put"), kAnswered);
  ASSERT_EQ(kRefused.at("/etcdserverpb.KV/Put"), api::ErrPermissionDenied().ToString());
  const CallResults& usual = trouble == Trouble::kNoPermission && way != Way::kKine ? kRefused : kUsual;
  for (const auto& [path, ending] : Stage(way, trouble).Play()) {
    ASSERT_FALSE(path.empty()) << ending;
    const std::string expected = Expected(way, trouble, *api::FactsOf(path), usual.at(path));
    EXPECT_EQ(ending, expected.empty() ? ending : expected) << path;
  }
}

INSTANTIATE_TEST_SUITE_P(, Routes, ::testing::Combine(::testing::Range(0, 6), ::testing::Range(0, 8)),
                         [](const auto& one) {
                           return absl::StrCat(kWayNames[std::get<0>(one.param)], "_",
                                               kTroubleNames[std::get<1>(one.param)]);
                         });

}  // namespace
}  // namespace regent::sim
