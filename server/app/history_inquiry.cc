#include "server/app/history_inquiry.h"

#include <algorithm>
#include <utility>

#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr int kAskWithoutLeader = 2, kAskWithLeader = 5;  // E
constexpr size_t kAskedAtOnce = 16;

}  // namespace

HistoryInquiry::HistoryInquiry(const Settings& settings, const NodeStorage& storage, Node& node, Loop& loop,
                               Events events)
    : settings_(settings),
      facts_(storage.facts),
      remembered_(storage.member_file.value_or(MemberFile())),
      questions_(storage.host->questions()),
      node_(node),
      loop_(loop),
      events_(std::move(events)),
      spares_(remembered_.spares) {
  node_.other_histories().SetAwaitsHistorySummaries(true);
}

KnownHistory HistoryInquiry::history() const {
  KnownHistory own = node_.directory().view()->history;
  return !node_.ready() && own.epoch.entry < remembered_.history.epoch.entry ? remembered_.history : own;
}

// The configuration epoch is that of the store: the question is whether this member's data is behind. A member that
// hangs still remembers its last leader, and would look like a second cluster.
HistorySummary HistoryInquiry::DescribeSelf() const {
  return {.cluster_id = facts_.identity.cluster_id,
          .origin = facts_.origin,
          .node_id = facts_.identity.node_id,
          .name = settings_.name,
          .has_leader = node_.HasLeader() && node_.CheckProgress().ok(),
          .has_stopped = node_.other_histories().has_stopped(),
          .epoch = node_.directory().view()->history.epoch};
}

HistorySummary HistoryInquiry::DescribeWithLog() const {
  HistorySummary own = DescribeSelf();
  own.log_end = node_.other_histories().FindSharedLogEnd();
  return own;
}

std::string HistoryInquiry::Answer(std::string_view payload, const std::string& key) {
  const std::optional<HistorySummary> question = DecodeHistorySummary(payload);
  if (!question.has_value()) return "";
  const std::shared_ptr<const ClusterView> cluster = node_.directory().view();
  const uint64_t id = cluster->OwnerOf(key);
  loop_.Post([this, question = *question, id] { Hear(question, id, id != 0); });
  const bool is_known = id != 0 || std::ranges::count(cluster->retired, key, &storage::NodeRecord::key) > 0;
  HistorySummary answer =
      AnswerQuestion(DescribeSelf(), history(), node_.directory().ForJoiners(), *question, key, is_known);
  if (question->log_end.has_value() && Contains(cluster->terms, cluster->history.epoch.entry.index, *question->log_end))
    answer.log_end = question->log_end;
  return EncodeHistorySummary(answer);
}

void HistoryInquiry::Tick() {
  loop_.PostAfter(settings_.election_timeout, [this] { Tick(); });
  std::vector<api::Member> absent = FindAbsent();
  const int interval = node_.HasLeader() ? kAskWithLeader : kAskWithoutLeader;
  if (unanswered_ > 0 ||
      (asked_at_ != MonotonicTime() && loop_.Now() - asked_at_ < interval * settings_.election_timeout))
    return;
  asked_at_ = loop_.Now();
  if (absent.empty()) return node_.other_histories().SetAwaitsHistorySummaries(false);
  std::rotate(absent.begin(), absent.begin() + static_cast<std::ptrdiff_t>(next_ % absent.size()), absent.end());
  absent.resize(std::min(absent.size(), kAskedAtOnce));
  next_ += absent.size();
  unanswered_ = absent.size();
  for (const api::Member& node : absent) Ask(node);
}

// Also updates the addresses of the spares.
std::vector<api::Member> HistoryInquiry::FindAbsent() {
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

void HistoryInquiry::Ask(const api::Member& node) {
  questions_.AskForHistory(node, DescribeWithLog(), 3 * MemberListTimeout(settings_), loop_,
                           [this, id = node.id](const std::optional<HeardHistorySummary>& heard) {
                             if (heard.has_value()) Hear(heard->summary, id, heard->has_known_key);
                             if (--unanswered_ == 0) node_.other_histories().SetAwaitsHistorySummaries(false);
                           });
}

void HistoryInquiry::Hear(const HistorySummary& other, uint64_t id, bool has_known_key) {
  if (node_.other_histories().Hear(DescribeWithLog(), other, id, has_known_key) && !other.members.empty())
    events_.on_members(other);
}

}  // namespace regent::server
