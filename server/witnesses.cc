#include "server/witnesses.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "server/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr int kAskWithoutLeader = 2, kAskWithLeader = 5;  // E
constexpr size_t kAskedAtOnce = 16;

}  // namespace

Witnesses::Witnesses(const Settings& settings, const NodeStorage& storage, Node& node, Loop& loop, Events events)
    : settings_(settings),
      facts_(storage.facts),
      remembered_(storage.member_file.value_or(MemberFile())),
      node_(node),
      loop_(loop),
      events_(std::move(events)),
      spares_(remembered_.spares) {
  node_.other_histories().SetAwaitsWitnesses(true);
}

KnownHistory Witnesses::history() const {
  KnownHistory own = *node_.directory().history();
  return !node_.ready() && own.mark.entry < remembered_.history.mark.entry ? remembered_.history : own;
}

// The mark is that of the store: the question is whether this member's data is behind.
Testimony Witnesses::DescribeSelf() const {
  return {.cluster_id = facts_.identity.cluster_id,
          .origin = facts_.origin,
          .node_id = facts_.identity.node_id,
          .name = settings_.name,
          .has_leader = node_.HasLeader(),
          .has_stopped = node_.other_histories().has_stopped(),
          .mark = node_.directory().history()->mark};
}

std::string Witnesses::Answer(std::string_view payload, const std::string& key) {
  const std::optional<Testimony> question = DecodeTestimony(payload);
  if (!question.has_value()) return "";
  const uint64_t id = node_.directory().OwnerOf(key);
  loop_.Post([this, question = *question, id] { Hear(question, id, id != 0); });
  return EncodeTestimony(
      AnswerQuestion(DescribeSelf(), history(), node_.directory().ForJoiners(), *question, key, id != 0));
}

void Witnesses::Tick() {
  loop_.PostAfter(settings_.election_timeout, [this] { Tick(); });
  std::vector<api::Member> absent = FindAbsent();
  const int interval = node_.HasLeader() ? kAskWithLeader : kAskWithoutLeader;
  if (is_asking_ || (asked_at_ != MonotonicTime() && loop_.Now() - asked_at_ < interval * settings_.election_timeout))
    return;
  asked_at_ = loop_.Now();
  if (absent.empty()) return node_.other_histories().SetAwaitsWitnesses(false);
  std::rotate(absent.begin(), absent.begin() + static_cast<std::ptrdiff_t>(next_ % absent.size()), absent.end());
  absent.resize(std::min(absent.size(), kAskedAtOnce));
  next_ += absent.size();
  is_asking_ = true;
  asking_.Post([this, absent = std::move(absent), question = DescribeSelf()] { Ask(absent, question); });
}

// Also updates the addresses of the spares.
std::vector<api::Member> Witnesses::FindAbsent() {
  std::vector<OtherHistories::KnownNode> known = node_.other_histories().Nodes();
  const auto add = [&known](const std::vector<api::Member>& nodes, bool is_spare) {
    for (const api::Member& node : nodes) {
      if (std::ranges::none_of(known, [&node](const auto& one) { return one.node.key == node.key; }))
        known.push_back({.node = node, .is_spare = is_spare});
    }
  };
  if (!node_.ready()) {
    add(remembered_.peers, /*is_spare=*/false);
    add(remembered_.spares, /*is_spare=*/true);
  }
  std::vector<api::Member> absent, spares;
  for (OtherHistories::KnownNode& one : known) {
    const auto before = std::ranges::find(spares_, one.node.key, &api::Member::key);
    if (one.node.peer_urls.empty() && before != spares_.end()) one.node.peer_urls = before->peer_urls;
    if (one.node.peer_urls.empty()) continue;
    if (one.is_spare) spares.push_back(one.node);
    if (!one.takes_part) absent.push_back(std::move(one.node));
  }
  if (node_.ready() && spares != spares_) {
    spares_ = std::move(spares);
    events_.on_spares_changed();
  }
  return absent;
}

// On the pool. Each node gets a thread, so that those that are switched off do not delay the others.
void Witnesses::Ask(const std::vector<api::Member>& nodes, const Testimony& question) {
  {
    std::vector<std::jthread> threads;
    threads.reserve(nodes.size());
    for (const api::Member& node : nodes) {
      threads.emplace_back([this, &node, &question] {
        std::optional<HeardTestimony> heard =
            AskForTestimony(node, question, *PeerTls(settings_), 3 * PatienceForMemberList(settings_));
        if (!heard.has_value()) return;
        loop_.Post([this, id = node.id, heard = *std::move(heard)] { Hear(heard.testimony, id, heard.has_known_key); });
      });
    }
  }
  loop_.Post([this] {
    is_asking_ = false;
    node_.other_histories().SetAwaitsWitnesses(false);
  });
}

void Witnesses::Hear(const Testimony& other, uint64_t id, bool has_known_key) {
  if (node_.other_histories().Hear(DescribeSelf(), other, id, has_known_key) && !other.members.empty())
    events_.on_members(other);
}

}  // namespace regent::server
