#include "tests/sim/network.h"

#include <functional>
#include <optional>
#include <vector>

namespace regent::sim {

// Sends the messages and notes of one member.
class Network::Link final : public server::Transport {
 public:
  Link(Network& network, uint64_t from) : network_(network), from_(from) {}

  void Send(std::vector<raft::Message> messages) override {
    for (raft::Message& message : messages) {
      const uint64_t to = message.to.value;
      if (network_.observer_) network_.observer_(message);
      network_.Carry(from_, to, Kind::kMessage,
                     [message = std::move(message)](server::Node& node) { node.Step(message); });
    }
  }
  bool Tell(raft::NodeId to, server::PeerNote note) override {
    if (!network_.IsUp(to.value)) return false;
    if (from_ == network_.unreported_ && std::holds_alternative<server::MemberReport>(note)) return true;
    network_.Carry(from_, to.value, Kind::kNote,
                   [from = from_, note = std::move(note)](server::Node& node) { node.OnNote({from}, note); });
    return true;
  }
  std::optional<MonotonicTime> ConnectedSince(raft::NodeId to) const override {
    if (!network_.IsUp(to.value) || network_.IsCut(from_, to.value)) return std::nullopt;
    if (!network_.IsUp(from_) || !network_.ReadTheSame(from_, to.value)) return std::nullopt;
    return network_.places_.at(to.value).up_since;
  }
  std::optional<uint8_t> CommandFormatOf(raft::NodeId to) const override {
    if (!ConnectedSince(to).has_value()) return std::nullopt;
    return network_.places_.at(to.value).process.command_format;
  }

 private:
  Network& network_;
  const uint64_t from_;
};

Network::Network(Scheduler& scheduler, uint64_t seed)
    : scheduler_(scheduler), random_(seed), loop_(scheduler.NewLoop("network")) {}

Network::~Network() { loop_->Kill(); }

server::Transport& Network::TransportOf(uint64_t id) {
  Place& place = places_[id];
  if (place.link == nullptr) place.link = std::make_unique<Link>(*this, id);
  return *place.link;
}

void Network::Connect(const Process& process, server::Node& node, const std::vector<api::Member>& members) {
  Place& place = places_[process.facts.id.value];
  place.node = &node;
  place.up_since = scheduler_.now();
  place.process = process;
  place.gatekeeper = std::make_unique<server::Gatekeeper>(process.facts);
  place.gatekeeper->incarnations().SetMembers(members);
}

void Network::SetMembers(uint64_t id, const std::vector<api::Member>& members) {
  if (IsUp(id)) places_.at(id).gatekeeper->incarnations().SetMembers(members);
}

void Network::Disconnect(uint64_t id) {
  if (!IsUp(id)) return;
  FalseAlarm(id);
  --counters_.false_alarms;  // not a false alarm
  places_[id].node = nullptr;
}

void Network::FalseAlarm(uint64_t id) {
  ++counters_.false_alarms;
  for (const auto& [other, place] : places_) {
    if (other == id || IsCut(id, other)) continue;
    loop_->PostAfter(Delay(), [this, id, peer = other] {
      if (IsUp(peer)) places_.at(peer).node->PeerGone({id});
    });
  }
}

void Network::Isolate(uint64_t id) {
  for (const auto& [other, place] : places_) {
    if (other == id) continue;
    Cut(id, other);
    Cut(other, id);
  }
}

bool Network::IsUp(uint64_t id) const {
  const auto found = places_.find(id);
  return found != places_.end() && found->second.node != nullptr;
}

bool Network::ReadTheSame(uint64_t one, uint64_t other) const {
  const Place& a = places_.at(one);
  const Place& b = places_.at(other);
  return a.node->CheckPeerFormat({other}, b.process.command_format).ok() &&
         b.node->CheckPeerFormat({one}, a.process.command_format).ok();
}

Duration Network::Delay() {
  const auto range = static_cast<uint64_t>((weather_.delay_max - weather_.delay_min).count());
  return weather_.delay_min + Duration(static_cast<int64_t>(range == 0 ? 0 : random_() % range));
}

// Checks every message as the production server checks every new connection, because connections are often renewed.
bool Network::Accepts(uint64_t to, const Process& sender) {
  const Place& receiver = places_.at(to);
  const server::Hello hello{.cluster_id = sender.facts.cluster_id,
                            .from = sender.facts.id,
                            .to = {to},
                            .incarnation = sender.incarnation,
                            .origin = sender.facts.origin};
  const std::optional<server::Refusal> refusal =
      receiver.gatekeeper->Evaluate(hello, receiver.node->StandingOf(hello.from, sender.command_format),
                                    server::KeyMatch::kNotListed, scheduler_.now());
  if (!refusal.has_value()) return true;
  ++counters_.refused;
  const Place& refused = places_.at(hello.from.value);
  if (!end_ || refused.node == nullptr || refused.process.incarnation != sender.incarnation) return false;
  const server::Reaction reaction =
      refused.gatekeeper->OnRefused({to}, refusal->reason, refused.node->HasLeader(), scheduler_.now());
  if (reaction != server::Reaction::kIgnore && reaction != server::Reaction::kShun) end_(hello.from.value, reaction);
  return false;
}

bool Network::Greet(uint64_t from, uint64_t to) {
  return from != to && IsUp(from) && IsUp(to) && Reaches(from, to) && Accepts(to, places_.at(from).process);
}

void Network::Carry(uint64_t from, uint64_t to, Kind kind, std::function<void(server::Node&)> arrive) {
  ++counters_.sent;
  if (IsCut(from, to)) {
    ++counters_.cut_off;
    return;
  }
  if (OneIn(weather_.loss_one_in)) {
    ++counters_.lost;
    return;
  }
  int copies = 1;
  if (kind == Kind::kMessage && OneIn(weather_.repeat_one_in)) {
    ++counters_.repeated;
    copies = 2;
  }
  for (; copies > 0; --copies) {
    loop_->PostAfter(Delay(), [this, from, to, sender = places_.at(from).process, arrive] {
      if (!IsUp(to) || IsCut(from, to)) return;
      const Place& receiver = places_.at(to);
      if (IsUp(from) && !ReadTheSame(from, to)) {
        ++counters_.refused;
        return;
      }
      if (!Accepts(to, sender) || !receiver.gatekeeper->ListensTo([&] { return Greet(to, from); })) return;
      ++counters_.delivered;
      if (heard_) heard_(from, to, sender.incarnation);
      arrive(*receiver.node);
    });
  }
}

}  // namespace regent::sim
