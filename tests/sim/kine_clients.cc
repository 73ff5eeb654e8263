#include "tests/sim/kine_clients.h"

#include "absl/strings/str_cat.h"
#include "server/features/move/source_wire.h"

namespace regent::sim {

using std::chrono::seconds;

class KineClients::Watcher final : public api::WatchSink {
 public:
  Watcher(KineClients& clients, int64_t from) : first(from), next(from), clients_(clients) {}

  void Send(api::WatchMessage message) override {
    if (has_ended) return;
    if (message.canceled) is_compacted = has_ended = true;
    if (message.watch_id == -1 && !has_ended) next = std::max(next, message.revision.value + 1);
    for (const api::SharedBytes& event : message.events) {
      const storage::SourceChange change = server::DecodeWatchEvent(*event).value();
      if (change.position.revision < next) clients_.Violate("a watch goes back to " + change.key);
      clients_.OnShown((change.rest.empty() ? "-" : "") + change.key, change.position.revision);
      clients_.events_.insert(change.position.revision);
      next = change.position.revision + 1;
      ++clients_.counters_.events;
    }
  }
  size_t unsent_bytes() const override { return 0; }
  void Finish(absl::Status) override { has_ended = true; }

  int64_t first, next;
  bool has_ended = false, is_compacted = false;

 private:
  KineClients& clients_;
};

KineClients::KineClients(Site& site, SimulatedEtcd& kine) : PacedClients(site, "kine's clients", 500), kine_(kine) {
  Step();
}

void KineClients::OnShown(const std::string& change, int64_t revision) {
  if (const std::string& other = changes_.emplace(revision, change).first->second; other != change)
    Violate(absl::StrCat("revision ", revision, " is both ", other, " and ", change));
  if (const int64_t other = revisions_.emplace(change, revision).first->second; other != revision)
    Violate(absl::StrCat(change, " has the revisions ", other, " and ", revision));
}

void KineClients::Act() {
  const uint64_t choice = random_() % 40;
  if (kine_.node() != nullptr && choice % 5 == 0) {
    for (const char* key : {"!not watched", "not copied"})
      Propose(*kine_.node(), api::PutRequest{.key = key}, [this](const auto&) { ++counters_.direct; });
  }
  if (!uses_cluster_) return kine_.node() == nullptr ? void() : Create(*kine_.node());
  Process* process = site_.all()[random_() % site_.all().size()]->process();
  if (process != nullptr) process = process->Server();
  if (process == nullptr || process->node() == nullptr) return;
  api::Backend& side = process->backend();
  if (choice == 0) Compact(side, 15);
  if (choice < 3) {
    Propose(
        side, api::LeaseGrantRequest{.ttl = static_cast<int64_t>(100'000 + leases_.size())},
        [this](const api::WriteResult& result) { leases_.insert(std::get<api::LeaseGrantResult>(result).id.value); });
  }
  choice < 15 ? Delete(side) : Create(side);
  Read(side);
  // Only the streams of a move may outlive their process.
  if (changes_.empty() || process->storage()->state_machine->move_record() == nullptr) return;
  if (!watchers_.empty() && !watchers_.back()->has_ended) return;
  const bool resumes = !watchers_.empty() && !watchers_.back()->is_compacted;
  const int64_t from = resumes ? watchers_.back()->next : changes_.rbegin()->first;
  watch_ = side.OpenWatch(watchers_.emplace_back(std::make_shared<Watcher>(*this, from)));
  watch_->Create({.key = "/", .range_end = "0", .start_revision = {from}});
}

void KineClients::Create(api::Backend& side) {
  last_key_ = "/" + Ledger::KeyOf(site_.clients().ledger().Begin().number);  // SiteFaults looks for these keys
  Propose(side, api::PutRequest{.key = last_key_, .value = last_key_, .prev_kv = true},
          [this, key = last_key_](const api::WriteResult& result) {
            const auto& put = std::get<api::PutResult>(result);
            if (put.prev_kv.has_value()) Violate(key + " was written twice");
            OnShown(key, put.revision.value);
            ++counters_.writes;
          });
}

void KineClients::Delete(api::Backend& side) {
  if (changes_.empty()) return;
  const std::string key =
      std::next(changes_.rbegin(), static_cast<int>(random_() % std::min<size_t>(changes_.size(), 20)))->second;
  if (!key.starts_with("/key") || !doomed_.insert(key).second) return;
  Propose(side, api::TxnRequest{.success = {api::DeleteRangeRequest{.key = key}}},
          [this, key](const api::WriteResult& result) {
            const auto& txn = std::get<api::TxnResult>(result);
            if (std::get<api::DeleteRangeResult>(txn.responses.at(0)).deleted != 1)
              Violate(key + " is gone before its delete");
            OnShown("-" + key, txn.revision.value);
          });
}

void KineClients::Compact(api::Backend& side, int64_t kept) {
  if (!changes_.empty() && changes_.rbegin()->first > kept)
    Propose(side, api::CompactionRequest{{changes_.rbegin()->first - kept}},
            [this](const auto&) { ++counters_.compactions; });
}

void KineClients::Read(api::Backend& side) {
  side.Range(
      {.key = last_key_}, site_.now() + seconds(4),
      [this, least = changes_.empty() ? 0 : changes_.rbegin()->first](const absl::StatusOr<api::RangeResult>& read) {
        if (!read.ok()) return;
        ++counters_.reads;
        if (read->revision.value < least)
          Violate(absl::StrCat("a read has revision ", read->revision.value, ", but ", least, " was shown before"));
        for (const storage::SourceChange& kv : server::KeysIn(read->kvs)) OnShown(kv.key, kv.position.revision);
      });
}

std::string KineClients::FindLoss(const storage::StateMachine& store) const {
  for (const auto& [revision, change] : changes_) {
    const bool is_delete = change[0] == '-';
    const auto found = server::KeysIn(store.view()->Range({.key = change.substr(is_delete ? 1 : 0)}).value().kvs);
    if (found.empty() ? !is_delete && !doomed_.contains(change) : found[0].position.revision != revision)
      return absl::StrCat(change, " of revision ", revision, " is lost");
  }
  for (const auto& watcher : watchers_) {
    for (auto change = changes_.lower_bound(watcher->first); change != changes_.lower_bound(watcher->next); ++change) {
      if (!events_.contains(change->first)) return "a watch has missed " + change->second;
    }
  }
  for (const int64_t id : leases_) {
    if (&store != &kine_.store() && !store.FindLease({id}).has_value()) return absl::StrCat("lease ", id, " is lost");
  }
  return "";
}

}  // namespace regent::sim
