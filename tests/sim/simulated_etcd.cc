#include "tests/sim/simulated_etcd.h"

#include <algorithm>

#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "storage/etcd_file/etcd_import.h"
#include "tests/sim/only_certificates.h"
#include "tests/sim/simulated_worker.h"

namespace regent::sim {
namespace {

struct Connection {
  const Installation* machine = nullptr;
  size_t address = 0;
  std::weak_ptr<void> running;
  mutable MonotonicTime heard = {};
};

class UnaryReceiver final : public api::Call {
 public:
  explicit UnaryReceiver(api::Done<api::WireMessage> done) : done_(std::move(done)) {}

  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  MonotonicTime deadline() const override { return MonotonicTime::max(); }
  size_t unsent_bytes() const override { return 0; }
  void Send(api::WireMessage message) override { response_ = std::move(message); }
  void Finish(absl::Status status) override { status.ok() ? done_(std::move(response_)) : done_(status); }

 private:
  api::Done<api::WireMessage> done_;
  api::WireMessage response_;
};

absl::Status ConnectionLost() { return absl::UnavailableError("the connection is lost"); }

constexpr uint64_t kFirstMemberId = 0xe7cd0;

// The header comes first. Its first value of a field counts.
api::WireMessage WithClusterId(const api::WireMessage& message, uint64_t id) {
  std::string whole, header, result;
  for (const api::SharedBytes& piece : message) whole += *piece;
  const std::optional<api::WireField> first = api::WireReader(whole).Next();
  if (!first.has_value() || first->tag != api::BytesTag(1)) return message;
  api::AppendUint64(header, 1, id);
  api::AppendMessage(result, 1, header.append(first->bytes));
  result.append(whole, static_cast<size_t>(first->bytes.data() + first->bytes.size() - whole.data()));
  return {std::make_shared<const std::string>(std::move(result))};
}

api::Method AsKine(const api::Method& method) {
  if (method.path.starts_with("/etcdserverpb.KV/") || method.path.ends_with("/Watch")) return method;
  const auto answer = [path = method.path](const std::shared_ptr<api::Call>& call, std::string_view request) {
    std::string response;
    if (path.ends_with("/Status")) api::AppendBytes(response, 2, "3.5.13");
    if (path.ends_with("/LeaseGrant")) {
      for (const int id_or_ttl : {2, 3})
        api::AppendUint64(response, id_or_ttl, api::WireReader(request).Next().value().varint);
    }
    if (response.empty()) return call->Finish(absl::UnimplementedError("kine lacks " + path));
    call->Send({std::make_shared<const std::string>(response)});
    call->Finish(absl::OkStatus());
  };
  return {.path = method.path, .unary = answer};
}

}  // namespace

// One call: the client's stream on one side, and the source's call on the other. Messages keep their order.
class SimulatedEtcd::Exchange final : public api::Call, public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(SimulatedEtcd& etcd, std::shared_ptr<const Connection> on, const server::CallHeader& header,
           std::shared_ptr<api::Call> client)
      : etcd_(etcd), on_(std::move(on)), path_(header.path), client_(std::move(client)), until_(header.deadline) {}

  bool is_over() const { return is_closed_ && client_ == nullptr; }
  bool IsOn(const Connection& connection, bool only_streams) const {
    return on_.get() == &connection && (!only_streams || until_ == MonotonicTime::max());
  }

  void Begin() {
    if (until_ == MonotonicTime::max()) return;
    etcd_.wire_->PostAfter(until_ - etcd_.wire_->Now(), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->End(absl::DeadlineExceededError("Deadline Exceeded"));
    });
  }
  void Break() {
    Close();
    etcd_.wire_->Post([self = shared_from_this()] { self->End(ConnectionLost()); });
  }

  // The client's side:
  void OnMessage(std::string_view bytes) {
    if (etcd_.faults_.delays_alarms && path_.ends_with("/Alarm") && !bytes.empty() && etcd_.random_() % 4 != 0) {
      ++etcd_.late_alarms_;
      arrives_at_ = etcd_.wire_->Now() + std::chrono::milliseconds(etcd_.random_() % 10'000);
    }
    Travel([this, message = std::string(bytes)] {
      const api::Method* const method = etcd_.FindMethod(on_->address, path_);
      if (method == nullptr) return Finish(ConnectionLost());
      if (etcd_.kind_ == SourceKind::kEtcd && (path_.ends_with("/Status") || path_.ends_with("/MemberList"))) {
        Send({std::make_shared<const std::string>(etcd_.DescribeMember(on_->address, path_.ends_with("/MemberList")))});
        return Finish(absl::OkStatus());
      }
      if (method->unary != nullptr) return method->unary(shared_from_this(), message);
      if (is_closed_) return;
      if (handler_ == nullptr) handler_ = method->stream(shared_from_this());
      handler_->OnMessage(message);
      if (until_ != MonotonicTime::max()) handler_->OnHalfClose();
    });
  }
  void OnHalfClose() {
    Travel([this] {
      if (handler_ != nullptr) handler_->OnHalfClose();
    });
  }
  void OnSent() {}
  void OnDone() { Break(); }

  // The source's side:
  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  MonotonicTime deadline() const override { return MonotonicTime::max(); }
  std::string_view certificate_name() const override { return api::kRootName; }
  size_t unsent_bytes() const override { return 0; }
  void Send(api::WireMessage message) override {
    if (etcd_.IsOfTwin(on_->address)) message = WithClusterId(message, etcd_.cluster_id_);
    Travel([this, message = std::move(message)] {
      const bool is_lost = (etcd_.faults_.loses_responses && etcd_.random_() % 8 == 0) ||
                           (etcd_.faults_.stalls_watches && path_.ends_with("/Watch"));
      if (is_lost || on_->running.expired()) return End(ConnectionLost());
      on_->heard = etcd_.wire_->Now();
      if (const std::shared_ptr<api::Call> client = client_) client->Send(message);
    });
  }
  void Finish(absl::Status status) override {
    Travel([this, status] { End(status); });
  }

 private:
  // Pings end a connection that carries nothing.
  void Travel(std::function<void()> arrive) {
    if (etcd_.faults_.is_silent[on_->address] || etcd_.faults_.cut_off == on_->machine) {
      is_cut_ = true;
      etcd_.wire_->PostAfter(std::chrono::seconds(5), [self = shared_from_this()] { self->End(ConnectionLost()); });
    }
    if (is_cut_) return;
    const MonotonicTime now = etcd_.wire_->Now();
    if (etcd_.faults_.delays_puts && path_.ends_with("/Put") && etcd_.random_() % 3 == 0)
      arrives_at_ =
          std::max(arrives_at_, now + std::chrono::milliseconds(etcd_.random_() % (1000 >> etcd_.random_() % 6)));
    if (etcd_.faults_.delays_puts && path_.ends_with("/Watch"))
      arrives_at_ = std::max(arrives_at_, now + std::chrono::milliseconds(80));
    if (etcd_.faults_.delays_ranges && path_.ends_with("/Range"))
      arrives_at_ = std::max(arrives_at_, now + std::chrono::milliseconds(200));
    arrives_at_ = std::max(arrives_at_ + Duration(1), now + etcd_.site_.wires().Delay());
    etcd_.wire_->PostAfter(arrives_at_ - now, [self = shared_from_this(), arrive = std::move(arrive)] { arrive(); });
  }
  void End(const absl::Status& status) {
    Close();
    const std::shared_ptr<api::Call> client = std::move(client_);
    if (client != nullptr && !on_->running.expired()) client->Finish(status);
  }
  void Close() {
    is_closed_ = true;
    if (handler_ != nullptr) std::exchange(handler_, nullptr)->OnDone();
  }

  SimulatedEtcd& etcd_;
  const std::shared_ptr<const Connection> on_;
  const std::string path_;
  std::shared_ptr<api::Call> client_;  // null: it has its status
  const MonotonicTime until_;
  std::unique_ptr<api::StreamHandler> handler_;
  MonotonicTime arrives_at_;
  bool is_cut_ = false, is_closed_ = false;
};

class SimulatedEtcd::Channel final : public server::Channel {
 public:
  Channel(SimulatedEtcd& etcd, Connection connection)
      : etcd_(etcd), connection_(std::make_shared<Connection>(std::move(connection))) {}

  bool is_connected() const override { return etcd_.NodeAt(connection_->address) != nullptr; }
  bool IsListening() override {
    return is_connected() && !etcd_.faults_.is_silent[connection_->address] &&
           etcd_.faults_.cut_off != connection_->machine;
  }
  MonotonicTime heard() const override { return connection_->heard; }
  void Ping() override {}  // a message takes no time to transfer
  Cancel Unary(const server::CallHeader& header, std::string_view request, api::Done<api::WireMessage> done) override {
    const std::shared_ptr<Exchange> exchange = Begin(header, std::make_shared<UnaryReceiver>(std::move(done)));
    exchange->OnMessage(request);
    return [weak = std::weak_ptr(exchange)] {
      if (const auto running = weak.lock()) running->Break();
    };
  }
  std::unique_ptr<api::StreamHandler> Stream(const server::CallHeader& header,
                                             std::shared_ptr<api::Call> call) override {
    return std::make_unique<api::SharedHandler<Exchange>>(Begin(header, std::move(call)));
  }
  void Abort(Calls which) override {
    for (const auto& exchange : etcd_.running_) {
      if (exchange->IsOn(*connection_, which == Calls::kStreams)) exchange->Break();
    }
  }

 private:
  std::shared_ptr<Exchange> Begin(const server::CallHeader& header, std::shared_ptr<api::Call> call) {
    std::erase_if(etcd_.running_, [](const auto& exchange) { return exchange->is_over(); });
    etcd_.running_.emplace_back(std::make_shared<Exchange>(etcd_, connection_, header, std::move(call)))->Begin();
    return etcd_.running_.back();
  }

  SimulatedEtcd& etcd_;
  const std::shared_ptr<const Connection> connection_;
};

SimulatedEtcd::SimulatedEtcd(Site& site, SourceKind kind)
    : site_(site),
      kind_(kind),
      random_(site.world().random()),
      credentials_(std::make_unique<OnlyCertificates>()),
      machine_(site.world(), "etcd"),
      wire_(site.world().scheduler.NewLoop("etcd's wire")) {
  machine_.plug().is_elsewhere = true;
  machine_.flags()["self-healing"] = "true";
  machine_.SwitchOn();
}

// NOLINTNEXTLINE(bugprone-exception-escape): an exception would be a bug, and may end the simulation.
SimulatedEtcd::~SimulatedEtcd() {
  SwitchOff();
  if (twin_ != nullptr) twin_->SwitchOff();
  wire_->Kill();
}

storage::MoveSource SimulatedEtcd::Source() {
  return {.urls = {"http://etcd:2370", "http://etcd:2371", "http://etcd:2372"}};
}

server::MoveOptions SimulatedEtcd::OptionsFor(const Installation& machine, SimulatedHost& host) {
  const auto open = [this, &machine, running = host.running()](const std::string& url, const storage::MoveSource&) {
    return std::make_shared<Channel>(*this, Connection{&machine, static_cast<size_t>(url.back() - '0'), running});
  };
  return {
      .open_channel = open,
      .new_worker = [&host](const std::string& name) { return std::make_shared<SimulatedWorker>(host.NewLoop(name)); },
      .batch_bytes = 500,
      .page_keys = 40,
      .free_bytes_min = 0,
      .hash_seconds = 20,
      .mutants = site_.world().mutants.move};
}

server::Node* SimulatedEtcd::node() const { return NodeAt(0); }

server::Node* SimulatedEtcd::NodeAt(size_t address) const {
  server::Node* const node = (IsOfTwin(address) ? *twin_ : machine_).node();
  return node != nullptr && node->ready() ? node : nullptr;
}

const api::Method* SimulatedEtcd::FindMethod(size_t address, const std::string& path) {
  if (node() != nullptr) cluster_id_ = node()->CurrentHeader().cluster_id;
  if (NodeAt(address) == nullptr) return nullptr;
  std::map<std::string, api::Method>& methods = methods_[IsOfTwin(address) ? 1 : 0];
  if (methods.empty()) {
    const api::ServiceOptions options{.now = [this] { return site_.now(); }, .credentials = credentials_.get()};
    for (const api::Method& method :
         services_.emplace_back(std::make_unique<api::Services>(*NodeAt(address), options))->Methods())
      methods[method.path] = kind_ == SourceKind::kKine ? AsKine(method) : method;
  }
  return &methods.at(path);
}

std::string SimulatedEtcd::DescribeMember(size_t address, bool with_list) const {
  std::string header, response;
  api::AppendUint64(header, 1, cluster_id_);
  api::AppendUint64(header, 2, kFirstMemberId + (is_apart_ ? 0 : address));
  api::AppendMessage(response, 1, header);
  if (!with_list) api::AppendBytes(response, 2, "3.7.0");
  for (size_t i = 0; with_list && i < (is_apart_ ? 1 : kAddresses); ++i) {
    std::string member;
    api::AppendUint64(member, 1, kFirstMemberId + i);
    api::AppendBytes(member, 4, Source().urls[i]);
    api::AppendMessage(response, 2, member);
  }
  return response;
}

bool SimulatedEtcd::TakesWritesTwice() const {
  return is_apart_ && NodeAt(0) != nullptr && NodeAt(1) != nullptr && store().Alarms().empty() &&
         twin_->process()->storage()->state_machine->Alarms().empty();
}

void SimulatedEtcd::SwitchOff() {
  for (const auto& exchange : std::exchange(running_, {})) exchange->Break();
  methods_ = {};
  machine_.SwitchOff();
}

absl::Status SimulatedEtcd::Restore(const storage::MemoryDisk& backup, int64_t bump_revision) {
  SwitchOff();
  if (std::exchange(is_apart_, false)) twin_->SwitchOff();
  REGENT_RETURN_IF_ERROR(machine_.Restore(backup, RevisionOf(backup) + bump_revision));
  machine_.SwitchOn();
  machine_.Enable();
  return absl::OkStatus();
}

absl::Status SimulatedEtcd::Restore(const std::string& file, Members members) {
  if (members == Members::kApart && twin_ == nullptr) {
    twin_ = std::make_unique<Installation>(site_.world(), "twin");
    twin_->plug().is_elsewhere = twin_->plug().is_isolated = true;
    twin_->flags() = machine_.flags();
    twin_->SwitchOn();
    site_.RunFor(std::chrono::seconds(1));
  }
  Disks scratch;
  REGENT_ASSIGN_OR_RETURN(const auto saved,
                          scratch.Open(storage::ParentOf(kDataDir) + "/saved", storage::OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(saved->WriteAt(0, file));
  REGENT_ASSIGN_OR_RETURN(const auto reader, storage::BoltReader::Open(*saved));
  const auto rows = std::make_shared<storage::MemoryDisk>();
  storage::MemoryEngine engine(rows);
  REGENT_RETURN_IF_ERROR(storage::ImportEtcdFile(*reader, engine, {}).status());
  REGENT_RETURN_IF_ERROR(engine.Flush());
  REGENT_RETURN_IF_ERROR(Restore(*rows, 0));
  if (members == Members::kTogether) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(twin_->Restore(*rows, 0));
  twin_->SwitchOn();
  twin_->Enable();
  is_apart_ = true;
  return absl::OkStatus();
}

}  // namespace regent::sim
