#include "tests/sim/peer_port.h"

#include <algorithm>
#include <utility>

#include "server/transport/peer/message_codec.h"
#include "server/transport/peer/note_codec.h"

namespace regent::sim {
namespace {

constexpr int kFailuresAfterRefusal = 10;
constexpr size_t kEarlyParcelsMax = 1000;

}  // namespace

PeerPort::PeerPort(Wires& wires, Plug& plug, std::string key, server::TransportOptions options)
    : wires_(wires), plug_(plug), key_(std::move(key)), options_(std::move(options)) {}

void PeerPort::Start(server::TransportEvents events) {
  if (has_stopped_) return;
  events_ = std::move(events);
  running_ = std::make_shared<PeerPort*>(this);
  plug_.port = this;
  if (wanted_.has_value()) SetPeers(*wanted_);
}

// It can be called by one of this port's events, so the maps stay.
void PeerPort::Stop() {
  has_stopped_ = true;
  if (running_ == nullptr) return;
  for (auto& [peer, outgoing] : outgoing_) {
    if (outgoing.open != nullptr) Close(outgoing.open);
  }
  for (const auto& [peer, connection] : incoming_) Dismiss(connection);
  running_ = nullptr;
  plug_.port = nullptr;
}

void PeerPort::SetPeers(server::PeerUrls peers) {
  peers.erase(options_.self);
  wanted_ = std::move(peers);
  Later(Duration::zero(), [this] {
    if (!wanted_.has_value()) return;
    callers_.SetMembers(*std::exchange(wanted_, std::nullopt));
    for (const auto& [peer, connection] : std::map(incoming_)) {
      if (!events_.judge(connection->hello, Compare(*connection)).has_value()) continue;
      Dismiss(connection);
      Forget(connection);
    }
    ConnectToAll();
  });
}

std::vector<server::PeerUrl> PeerPort::UrlsOf(raft::NodeId peer) const {
  const auto found = outgoing_.find(peer);
  return found == outgoing_.end() ? std::vector<server::PeerUrl>() : found->second.urls;
}

std::optional<MonotonicTime> PeerPort::ConnectedSince(raft::NodeId peer) const {
  const auto found = outgoing_.find(peer);
  if (found == outgoing_.end() || found->second.open == nullptr) return std::nullopt;
  return found->second.open->since;
}

std::optional<uint8_t> PeerPort::CommandFormatOf(raft::NodeId peer) const {
  if (!ConnectedSince(peer).has_value()) return std::nullopt;
  return outgoing_.at(peer).open->command_format;
}

void PeerPort::Later(Duration delay, std::function<void()> task) {
  wires_.loop().PostAfter(delay, [running = running(), task = std::move(task)] {
    if (!running.expired()) task();
  });
}

std::function<void()> PeerPort::InTurn(raft::NodeId peer, std::function<void()> task) const {
  return [this, running = running(), peer, turn = outgoing_.at(peer).turn, task = std::move(task)] {
    if (!running.expired() && outgoing_.contains(peer) && outgoing_.at(peer).turn == turn) task();
  };
}

bool PeerPort::Works(const Connection& connection) const {
  return !connection.is_broken && wires_.Passes(*connection.from, *connection.to) &&
         connection.from->address == connection.from_address && connection.to->address == connection.to_address;
}

// ---- the dialling side ---------------------------------------------------------------------------------------------

void PeerPort::ConnectToAll() {
  const server::PeerUrls all = callers_.All();
  std::erase_if(outgoing_, [&](const auto& entry) {
    const auto& [peer, outgoing] = entry;
    if (all.contains(peer) && (outgoing.open == nullptr || CanRead(peer, outgoing.open->command_format))) return false;
    if (outgoing.open != nullptr) Close(outgoing.open);
    return true;
  });
  for (const auto& [peer, urls] : all) {
    Outgoing& outgoing = outgoing_[peer];
    if (std::exchange(outgoing.urls, urls) != urls && outgoing.open == nullptr) Dial(peer);
  }
}

void PeerPort::Dial(raft::NodeId peer) {
  Outgoing& outgoing = outgoing_.at(peer);
  outgoing.turn = ++turns_;
  if (outgoing.urls.empty()) return;
  const std::string address = outgoing.urls[outgoing.attempts % outgoing.urls.size()].address.host;
  const server::Hello hello{
      .cluster_id = options_.cluster_id,
      .from = options_.self,
      .to = peer,
      .urls = options_.advertise ? options_.advertise(plug_.address) : std::vector<server::PeerUrl>(),
      .incarnation = options_.incarnation,
      .command_format = options_.command_format,
      .last_index = options_.last_index,
      .process = options_.process,
      .origin = options_.origin};
  const std::function<void()> failed = InTurn(peer, [this, peer] { Fail(peer); });
  const auto serve = [=, this, running = running(), turn = outgoing.turn](PeerPort& other, const Wires::Reply& reply) {
    if (running.expired() || !outgoing_.contains(peer) || outgoing_.at(peer).turn != turn) return;
    if (!IsPeers(peer, other.key_)) return reply(failed);
    const auto connection =
        std::make_shared<Connection>(Connection{&plug_, &other.plug_, plug_.address, address, running, other.running_,
                                                hello, key_, other.options_.command_format});
    const std::optional<server::Refusal> refusal = other.Accept(connection);
    reply(InTurn(peer, [this, connection, refusal] { OnAnswer(connection, refusal); }));
  };
  wires_.Ask(plug_, address, 2 * options_.connect_timeout, serve, failed);
}

bool PeerPort::IsPeers(raft::NodeId peer, const std::string& key) const {
  if (options_.keys == nullptr) return true;
  const server::KeyMatch match = options_.keys->Compare(peer, key);
  return match == server::KeyMatch::kSameKey || match == server::KeyMatch::kNotListed;
}

bool PeerPort::CanRead(raft::NodeId peer, uint8_t command_format) const {
  return !events_.check_format || events_.check_format(peer, command_format).ok();
}

void PeerPort::OnAnswer(const Shared& connection, const std::optional<server::Refusal>& refusal) {
  const raft::NodeId peer = connection->hello.to;
  Outgoing& outgoing = outgoing_.at(peer);
  if (refusal.has_value() || !CanRead(peer, connection->command_format)) {
    if (!refusal.has_value()) Close(connection);
    outgoing.failures = kFailuresAfterRefusal;
    Fail(peer);
    if (refusal.has_value() && events_.on_refused) events_.on_refused(peer, *refusal);
    return;
  }
  connection->since = wires_.loop().Now();
  outgoing.open = connection;
  outgoing.failures = 0;
  for (Parcel& parcel : std::exchange(outgoing.early, {})) Carry(peer, std::move(parcel));
}

void PeerPort::Fail(raft::NodeId peer) {
  Outgoing& outgoing = outgoing_.at(peer);
  outgoing.open = nullptr;
  outgoing.early.clear();
  outgoing.turn = ++turns_;
  ++outgoing.attempts;
  const Duration longest = std::min(options_.retry_max, options_.retry_min * (1 << std::min(outgoing.failures++, 10)));
  const Duration pause = longest / 2 + Duration(wires_.Draw(static_cast<uint64_t>(longest.count() / 2)));
  wires_.loop().PostAfter(pause, InTurn(peer, [this, peer] { Dial(peer); }));
}

// The end of a connection arrives behind its messages.
void PeerPort::Close(const Shared& connection) {
  if (!Works(*connection)) return;
  const Duration delay = std::max(wires_.Delay(), connection->last_arrival[0] - wires_.loop().Now()) + Duration(1);
  wires_.loop().PostAfter(delay, [connection] {
    const std::shared_ptr<PeerPort*> receiver = connection->receiver.lock();
    if (receiver == nullptr || !(*receiver)->Forget(connection)) return;
    if ((*receiver)->events_.on_peer_gone) (*receiver)->events_.on_peer_gone(connection->hello.from);
  });
}

size_t PeerPort::SizeOf(raft::NodeId to, const std::function<void(std::string&)>& encode) const {
  if (ConnectedSince(to).has_value()) {
    const Plug& other = *outgoing_.at(to).open->to;
    if (plug_.bytes_per_second == 0 && other.bytes_per_second == 0 && !wires_.LosesLargeMessages(plug_, other))
      return 0;
  } else if (!wires_.has_narrow_links()) {
    return 0;
  }
  std::string bytes;
  encode(bytes);
  return bytes.size();
}

void PeerPort::Send(std::vector<raft::Message> messages) {
  for (raft::Message& message : messages) {
    const raft::NodeId to = message.to;
    const size_t bytes = SizeOf(to, [&message](std::string& out) { server::AppendMessage(out, message); });
    Carry(to, {[message = std::move(message)](const server::TransportEvents& events) mutable {
                 events.on_message(std::move(message));
               },
               bytes});
  }
}

bool PeerPort::Tell(raft::NodeId to, server::PeerNote note) {
  const size_t bytes =
      SizeOf(to, [&](std::string& out) { server::AppendNote(out, note, CommandFormatOf(to).value_or(0)); });
  const bool is_bulk = std::holds_alternative<server::SnapshotPiece>(note);
  return Carry(to, {[from = options_.self, note = std::move(note)](const server::TransportEvents& events) mutable {
                      events.on_note(from, std::move(note));
                    },
                    bytes, is_bulk});
}

bool PeerPort::Carry(raft::NodeId to, Parcel parcel) {
  const auto found = outgoing_.find(to);
  if (running_ == nullptr || found == outgoing_.end()) return false;
  const Shared connection = found->second.open;
  if (connection == nullptr) {
    if (found->second.early.size() >= kEarlyParcelsMax) return false;
    found->second.early.push_back(std::move(parcel));
    return true;
  }
  const MonotonicTime now = wires_.loop().Now();
  MonotonicTime& arrival = connection->last_arrival[parcel.is_bulk ? 1 : 0];
  arrival = std::max(arrival + Duration(1), now + wires_.Delay());
  for (const uint64_t rate : {plug_.bytes_per_second, connection->to->bytes_per_second}) {
    if (rate > 0) arrival += std::chrono::microseconds(parcel.bytes * 1'000'000 / rate);
  }
  const bool is_lost = parcel.bytes > Wires::kPacketBytes && wires_.LosesLargeMessages(plug_, *connection->to);
  wires_.loop().PostAfter(arrival - now, [&wires = wires_, connection, is_lost, arrive = std::move(parcel.arrive)] {
    const std::shared_ptr<PeerPort*> receiver = connection->receiver.lock();
    if (!is_lost && receiver != nullptr && (*receiver)->Works(*connection)) {
      const auto open = (*receiver)->incoming_.find(connection->hello.from);
      if (open != (*receiver)->incoming_.end() && open->second == connection) {
        if (wires.on_heard) wires.on_heard(*connection->from, *connection->to);
        return arrive((*receiver)->events_);
      }
    }
    const std::shared_ptr<PeerPort*> sender = connection->sender.lock();
    if (!std::exchange(connection->is_broken, true) && sender != nullptr) (*sender)->Break(connection);
  });
  return true;
}

// The sender gives up on bytes that nobody confirms, and the receiver on its probes.
void PeerPort::Break(const Shared& connection) {
  wires_.loop().PostAfter(options_.unconfirmed_max, [connection] {
    if (const auto receiver = connection->receiver.lock()) (*receiver)->Forget(connection);
  });
  Later(options_.unconfirmed_max, [this, connection] {
    const auto found = outgoing_.find(connection->hello.to);
    if (found != outgoing_.end() && found->second.open == connection) Fail(found->first);
  });
}

// ---- the accepting side --------------------------------------------------------------------------------------------

server::KeyMatch PeerPort::Compare(const Connection& connection) const {
  if (options_.keys == nullptr || connection.key.empty()) return server::KeyMatch::kNotListed;
  return options_.keys->Compare(connection.hello.from, connection.key);
}

std::optional<server::Refusal> PeerPort::Accept(const Shared& connection) {
  const server::Hello& hello = connection->hello;
  const server::KeyMatch key = Compare(*connection);
  if (std::optional<server::Refusal> refusal = events_.judge(hello, key)) {
    if (refusal->reason == server::RefusalReason::kUnknownMember && events_.on_unknown_peer) events_.on_unknown_peer();
    return refusal;
  }
  const bool has_listed_key = key == server::KeyMatch::kSameKey;
  incoming_[hello.from] = connection;
  if (has_listed_key && events_.on_reached) events_.on_reached(hello.from, connection->to_address);
  if (callers_.Add(hello.from, hello.urls, has_listed_key)) ConnectToAll();
  return std::nullopt;
}

// Returns whether it was the newest connection of its sender.
bool PeerPort::Forget(const Shared& connection) {
  const raft::NodeId from = connection->hello.from;
  const auto found = incoming_.find(from);
  if (found == incoming_.end() || found->second != connection) return false;
  incoming_.erase(found);
  if (callers_.Remove(from)) ConnectToAll();
  return true;
}

// Tells the sender that the connection is closed.
void PeerPort::Dismiss(const Shared& connection) {
  if (!Works(*connection)) return;
  wires_.loop().PostAfter(wires_.Delay(), [connection] {
    const std::shared_ptr<PeerPort*> sender = connection->sender.lock();
    if (sender == nullptr) return;
    const auto found = (*sender)->outgoing_.find(connection->hello.to);
    if (found != (*sender)->outgoing_.end() && found->second.open == connection) (*sender)->Fail(found->first);
  });
}

}  // namespace regent::sim
