#include "tests/sim/simulated_channel.h"

#include <deque>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "api/contract/errors.h"
#include "api/service/service_context.h"
#include "tests/sim/peer_port.h"

namespace regent::sim {
namespace {

struct MemberConnection {
  const ChannelEnds ends;
  const std::string address, key;
  const Plug* plug = nullptr;  // null: not connected yet
  std::weak_ptr<PeerPort*> port = {};
  MonotonicTime heard = {};
};

// One call: the sender's stream on one side, and the member's call on the other.
class MemberExchange final : public api::Call, public std::enable_shared_from_this<MemberExchange> {
 public:
  struct Sender {
    std::function<void(api::WireMessage)> on_message;
    absl::AnyInvocable<void(absl::Status)> on_end;
  };

  MemberExchange(std::shared_ptr<MemberConnection> on, server::CallHeader header, Sender sender, bool is_stream)
      : on_(std::move(on)), header_(std::move(header)), sender_(std::move(sender)), is_stream_(is_stream) {}

  bool is_stream() const { return is_stream_; }
  bool has_ended() const { return ended_at_.has_value(); }
  void Begin() {
    if (is_stream_) Travel(out_, [this] { Reach(); });
    if (header_.deadline == MonotonicTime::max()) return;
    // The sender may own the channel, which owns this. A run that ends before the deadline must break that cycle.
    absl::Cleanup forget = [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->sender_ = {};
    };
    wires_.loop().PostAfter(header_.deadline - wires_.loop().Now(),
                            [weak = weak_from_this(), forget = std::move(forget)] {
                              if (const auto self = weak.lock())
                                self->End(absl::DeadlineExceededError("Deadline Exceeded"));
                            });
  }
  void End(const absl::Status& status) {
    if (sender_.on_end == nullptr) return;
    auto on_end = std::exchange(sender_, {}).on_end;
    ended_at_ = wires_.loop().Now();
    Travel(out_, [this] { Close(); });
    if (!on_->ends.running.expired()) on_end(status);
  }

  // The sender's side:
  void OnMessage(std::string_view bytes) {
    Travel(out_, [this, message = std::string(bytes)] {
      if (handler_ != nullptr) return handler_->OnMessage(message);
      if (const api::Method* const method = is_stream_ ? nullptr : Reach()) method->unary(shared_from_this(), message);
    });
  }
  void OnHalfClose() {
    Travel(out_, [this] {
      if (handler_ != nullptr) handler_->OnHalfClose();
    });
  }
  void OnSent() {}
  void OnDone() { End(api::ErrCallCanceled()); }

  // The member's side:
  std::optional<std::string_view> Metadata(std::string_view key) const override {
    for (const auto& [name, value] : header_.metadata) {
      if (key == name) return value;
    }
    return std::nullopt;
  }
  // What is left of the time counts from the arrival.
  MonotonicTime deadline() const override {
    return header_.deadline == MonotonicTime::max() ? header_.deadline : header_.deadline + delay_;
  }
  std::string_view certificate_name() const override { return on_->ends.own_key; }
  size_t unsent_bytes() const override { return 0; }
  bool is_cancelled() const override { return is_closed_; }
  void Send(api::WireMessage message) override {
    if (on_->port.expired()) return;
    Travel(back_, [this, message = std::move(message)] {
      on_->heard = wires_.loop().Now();
      if (const auto receive = sender_.on_message; receive != nullptr && !on_->ends.running.expired()) receive(message);
    });
  }
  void Finish(absl::Status status) override {
    if (!on_->port.expired()) Travel(back_, [this, status] { End(status); });
  }

 private:
  using Lane = std::deque<std::function<void()>>;

  const api::Method* Reach() {
    delay_ = wires_.loop().Now() - begun_;
    const Plug& to = *wires_.Find(on_->address);
    const bool accepts =
        to.port != nullptr && to.port->key() == on_->key && (on_->plug == nullptr || !on_->port.expired());
    CalledMember* const member = accepts ? on_->ends.member_at(to) : nullptr;
    const api::Method* const method =
        member == nullptr ? nullptr : member->FindForNode(on_->ends.own_key, header_.path);
    if (method == nullptr) {
      Travel(back_, [this] { End(absl::UnavailableError("the connection is closed")); });
      return nullptr;
    }
    on_->plug = &to;
    on_->port = to.port->running();
    if (!is_stream_) return method;
    handler_ = method->stream(shared_from_this());
    member->BeforeEnd([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Close();
    });
    return method;
  }
  void Close() {
    is_closed_ = true;
    if (handler_ != nullptr) std::exchange(handler_, nullptr)->OnDone();
  }

  void Travel(Lane& lane, std::function<void()> arrive) {
    lane.push_back(std::move(arrive));
    if (lane.size() == 1) ArriveAfter(lane, wires_.Delay());
  }
  void ArriveAfter(Lane& lane, Duration delay) {
    wires_.loop().PostAfter(delay, [self = shared_from_this(), this, &lane] {
      const Plug* const to = wires_.Find(on_->address);
      if (to == nullptr || !wires_.Passes(on_->ends.plug, *to)) {
        const bool is_given_up =
            on_->ends.running.expired() || (to != nullptr && !to->has_power) ||
            wires_.loop().Now() > ended_at_.value_or(wires_.loop().Now()) + std::chrono::seconds(10);
        return is_given_up ? Close() : ArriveAfter(lane, std::chrono::milliseconds(400));
      }
      std::exchange(lane.front(), nullptr)();
      lane.pop_front();
      if (!lane.empty()) ArriveAfter(lane, Duration::zero());
    });
  }

  const std::shared_ptr<MemberConnection> on_;
  Wires& wires_ = on_->ends.wires;
  const server::CallHeader header_;
  Sender sender_;  // empty: it has its status
  const bool is_stream_;
  const MonotonicTime begun_ = wires_.loop().Now();
  Duration delay_{0};
  std::optional<MonotonicTime> ended_at_;
  Lane out_, back_;
  std::unique_ptr<api::StreamHandler> handler_;
  bool is_closed_ = false;
};

class ChannelToMember final : public server::Channel {
 public:
  explicit ChannelToMember(MemberConnection connection)
      : on_(std::make_shared<MemberConnection>(std::move(connection))) {}

  // A machine that has lost its power closes no connection.
  bool is_connected() const override { return on_->plug != nullptr && (!on_->port.expired() || !on_->plug->has_power); }
  const Plug* plug() const { return on_->port.expired() || on_->plug->address != on_->address ? nullptr : on_->plug; }
  MonotonicTime heard() const override { return on_->heard; }
  void Ping() override {}  // a message takes no time to transfer
  bool IsListening() override { return is_connected(); }

  Cancel Unary(const server::CallHeader& header, std::string_view request, api::Done<api::WireMessage> done) override {
    const auto response = std::make_shared<api::WireMessage>();
    auto on_end = [response, done = std::move(done)](const absl::Status& status) mutable {
      status.ok() ? done(std::move(*response)) : done(status);
    };
    const std::shared_ptr<MemberExchange> exchange = Begin(
        header, {[response](api::WireMessage message) { *response = std::move(message); }, std::move(on_end)}, false);
    exchange->OnMessage(request);
    return [weak = std::weak_ptr(exchange)] {
      if (const auto running = weak.lock()) running->OnDone();
    };
  }
  std::unique_ptr<api::StreamHandler> Stream(const server::CallHeader& header,
                                             std::shared_ptr<api::Call> receiver) override {
    return std::make_unique<api::SharedHandler<MemberExchange>>(Begin(
        header, {std::bind_front(&api::Call::Send, receiver), std::bind_front(&api::Call::Finish, receiver)}, true));
  }
  void Abort(Calls which) override {
    for (const std::shared_ptr<MemberExchange>& exchange : std::vector(running_)) {
      if (which == Calls::kAll || exchange->is_stream()) exchange->End(api::ErrTimeoutDueToConnectionLost());
    }
  }

 private:
  std::shared_ptr<MemberExchange> Begin(const server::CallHeader& header, MemberExchange::Sender sender,
                                        bool is_stream) {
    std::erase_if(running_, [](const auto& exchange) { return exchange->has_ended(); });
    running_.emplace_back(std::make_shared<MemberExchange>(on_, header, std::move(sender), is_stream))->Begin();
    return running_.back();
  }

  const std::shared_ptr<MemberConnection> on_;
  std::vector<std::shared_ptr<MemberExchange>> running_;  // some have ended
};

}  // namespace

const Plug* PlugOf(const server::Channel* channel) {
  return channel == nullptr ? nullptr : static_cast<const ChannelToMember*>(channel)->plug();
}

server::OpenMemberChannel SimulatedChannels(ChannelEnds ends) {
  return [ends = std::move(ends)](const server::SocketAddress& address, const std::string& key, Duration) {
    return std::make_shared<ChannelToMember>(MemberConnection{ends, address.host, key});
  };
}

}  // namespace regent::sim
