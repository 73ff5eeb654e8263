#include "tests/sim/histories.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/archive/series_writer.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/event_row.h"
#include "tests/sim/truth.h"

namespace regent::sim {
namespace {

uint64_t HashOfKeyValue(std::string_view key, std::string_view rest) {
  return std::hash<std::string>()(api::EncodeKeyValue(key, rest));
}

}  // namespace

class Histories::Recorder final : public WrappedStateMachine {
 public:
  Recorder(std::unique_ptr<storage::StateMachine> real, Histories& all, int64_t& lacked)
      : WrappedStateMachine(std::move(real)), all_(all), lacked_(lacked) {
    Load();
  }

  storage::ApplyOutcome Apply(std::span<const raft::Entry> turn, const storage::WantsPrevious& wants) override {
    storage::ApplyOutcome outcome = real_->Apply(turn, wants);
    if (outcome.events != nullptr) NoteEvents(outcome.events->first.value);
    state_->last_revision = std::max(state_->last_revision, view()->revision().value);
    if (std::exchange(users_, auth()) != auth()) all_.users_.insert(UsersOf(*users_));
    for (const storage::LeaseChange& lease : outcome.leases) {
      if (lease.kind == storage::LeaseChange::Kind::kGranted) all_.ttls_.try_emplace(lease.id, lease.ttl);
    }
    if (outcome.archive_changed) NoteArchive();
    return outcome;
  }

  void Replace(std::shared_ptr<storage::Engine> engine) override {
    real_->Replace(std::move(engine));
    ++all_.snapshots_;
    Load();
  }

 private:
  void Load() {
    lacked_ = storage::FrozenStore::Of(view()->Freeze()).first;
    hashes_.clear();
    sum_ = 0;
    for (const auto& [key, rest] : KeysOf(*view())) sum_ += hashes_[key] = HashOfKeyValue(key, rest);
    Enter(view()->revision().value);
  }

  void Enter(int64_t revision) {
    all_.reached_.try_emplace(revision, all_.clock_.Now());
    const State fresh{.began = all_.clock_.Now(), .last_revision = revision};
    state_ = &all_.states_.try_emplace({sum_, revision}, fresh).first->second;
  }

  // The outcome of a turn that skips revisions has no events, so they are read from the rows. No purge has run yet.
  void NoteEvents(int64_t first) {
    const std::shared_ptr<const storage::Rows> rows = view()->Freeze();
    const auto row = rows->Iterate(storage::EventRow({view()->revision().value + 1, 0}), storage::Scope::kAll);
    for (row->Seek(storage::EventRow({first, 0})); row->Valid();) {
      const storage::Position position = storage::PositionOfEventRow(row->row());
      const storage::EventRecord event = storage::DecodeEventRecord(position, row->value());
      const bool is_put = event.kind != storage::EventKind::kDelete;
      std::string rest;
      CHECK(!is_put || rows->Get(storage::VersionRow(event.key, position), &rest));
      const uint64_t hash = HashOfKeyValue(event.key, rest);
      all_.changes_.emplace(position.revision, hash);
      sum_ += is_put ? hash : 0;
      sum_ -= std::exchange(hashes_[std::string(event.key)], is_put ? hash : 0);
      row->Next();
      if (row->Valid() && storage::PositionOfEventRow(row->row()).revision == position.revision) continue;
      state_->ended = std::min(state_->ended, all_.clock_.Now());
      state_->last_revision = std::max(state_->last_revision, position.revision - 1);
      Enter(position.revision);
    }
  }

  void NoteArchive() {
    const std::shared_ptr<const storage::Rows> rows = view()->Freeze();
    const storage::ArchiveState state = storage::LoadArchive(*rows);
    for (uint64_t number = state.newest.restore_point.number;; --number) {
      const std::optional<storage::RestorePointRow> row = storage::LoadRestorePoint(*rows, number);
      if (!row.has_value() ||
          !all_.restore_points_.try_emplace({state.timeline, row->restore_point}, all_.clock_.Now()).second)
        break;
    }
    all_.on_archive(state);
  }

  Histories& all_;
  int64_t& lacked_;
  std::map<std::string, uint64_t> hashes_;
  uint64_t sum_ = 0;
  State* state_ = nullptr;
  std::shared_ptr<const api::AuthState> users_;
};

Histories::Keys Histories::KeysOf(const storage::View& view) {
  const std::string all(1, '\0');
  const std::string encoded = absl::StrJoin(view.Range({.key = all, .range_end = all}).value().kvs.chunks(), "");
  Keys keys;
  api::WireReader list(encoded);
  while (const std::optional<api::WireField> one = list.Next()) {
    const std::string_view key = api::WireReader(one->bytes).Next().value_or(api::WireField()).bytes;
    keys.emplace_hint(keys.end(), key, one->bytes.substr(api::BytesFieldSize(1, key.size())));
  }
  return keys;
}

std::string Histories::UsersOf(const api::AuthState& auth) {
  std::string text = auth.enabled ? "on" : "off";
  for (const auto& [name, user] : auth.users)
    absl::StrAppend(&text, "\n", name, " ", user->password_hash, " ", absl::StrJoin(user->roles, ","));
  for (const auto& [name, role] : auth.roles) {
    absl::StrAppend(&text, "\n", name);
    for (const api::Permission& one : role->permissions) absl::StrAppend(&text, " ", one.type, one.key, one.range_end);
  }
  return text;
}

std::unique_ptr<storage::StateMachine> Histories::Record(std::unique_ptr<storage::StateMachine> machine,
                                                         int64_t& lacked) {
  return std::make_unique<Recorder>(std::move(machine), *this, lacked);
}

const Histories::State* Histories::Find(const Keys& keys, int64_t revision) const {
  uint64_t sum = 0;
  for (const auto& [key, rest] : keys) sum += HashOfKeyValue(key, rest);
  const auto end = states_.upper_bound({sum, revision});
  const auto found = std::find_if(states_.lower_bound({sum, 0}), end,
                                  [revision](const auto& one) { return revision <= one.second.last_revision; });
  return found == end ? nullptr : &found->second;
}

bool Histories::HasChange(int64_t revision, std::string_view key, std::string_view rest) const {
  return changes_.contains({revision, HashOfKeyValue(key, rest)});
}

}  // namespace regent::sim
