// A minimal store for tests of the watch hub: a list of events, views at any revision, and batches as from apply.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "storage/mvcc/events.h"
#include "storage/mvcc/view.h"

namespace regent::server {

class FakeStore {
 public:
  struct Change {
    bool put = true;
    std::string key;
    std::string value;
  };

  // Applies the changes as one revision and returns its batch. Deletes of missing keys are left out. `previous` selects
  // the keys whose previous value is looked up.
  std::shared_ptr<const storage::EventBatch> Apply(const std::vector<Change>& changes,
                                                   const std::function<bool(std::string_view)>& previous) {
    auto batch = std::make_shared<storage::EventBatch>();
    const api::Revision revision{history_->revision + 1};
    for (const Change& change : changes) {
      const auto live = live_.find(change.key);
      if (!change.put && live == live_.end()) continue;
      storage::Event event;
      event.revision = revision;
      event.type = change.put ? storage::Event::Type::kPut : storage::Event::Type::kDelete;
      event.key = change.key;
      event.created = change.put && live == live_.end();
      if (live != live_.end()) event.previous = live->second.rest;
      if (change.put) {
        const Version made{live == live_.end() ? revision : live->second.created,
                           live == live_.end() ? 1 : live->second.version + 1};
        event.rest = api::EncodeKeyValueRest(made.created, revision, made.version, change.value, {});
        live_[change.key] = {made.created, made.version, event.rest};
      } else {
        event.rest = api::EncodeKeyValueRest({}, revision, 0, "", {});
        live_.erase(change.key);
      }
      event.previous_known = true;
      history_->events.push_back(event);
      if (!event.created && !previous(change.key)) {
        event.previous_known = false;
        event.previous.reset();
      }
      batch->Add(std::move(event));
    }
    if (batch->events.empty()) return nullptr;
    batch->first = batch->last = revision;
    history_->revision = revision.value;
    return batch;
  }

  void Compact(int64_t revision) { history_->compacted = revision; }
  int64_t revision() const { return history_->revision; }
  int64_t compacted() const { return history_->compacted; }
  const std::vector<storage::Event>& events() const { return history_->events; }
  int reads() const { return history_->reads; }
  int searches() const { return history_->searches; }

  std::shared_ptr<const storage::View> view() const { return std::make_shared<FakeView>(history_); }

 private:
  struct History {
    int64_t revision = 1;
    int64_t compacted = 0;
    std::vector<storage::Event> events;  // all with their previous values
    int reads = 0, searches = 0;
  };
  struct Version {
    api::Revision created;
    int64_t version = 0;
    std::string rest;
  };

  class FakeView final : public storage::View {
   public:
    explicit FakeView(std::shared_ptr<History> history) : history_(std::move(history)), revision_(history_->revision) {}
    api::Revision revision() const override { return {revision_}; }
    api::Revision compacted() const override { return {history_->compacted}; }
    int64_t logical_size() const override { return 0; }
    int64_t logical_size_in_use() const override { return 0; }
    uint64_t applied_index() const override { return 0; }
    void VisitLeaseKeys(api::LeaseId, absl::FunctionRef<bool(std::string_view)>) const override {}
    absl::StatusOr<api::RangeResult> Range(const api::RangeRequest&) const override {
      return absl::UnimplementedError("");
    }
    absl::StatusOr<api::TxnResult> ReadTxn(const api::TxnRequest&) const override {
      return absl::UnimplementedError("");
    }
    absl::StatusOr<api::RangeSlice> Slice(const api::RangeRequest&, size_t) const override {
      return absl::UnimplementedError("");
    }
    absl::StatusOr<api::HashKvResult> HashKv(int64_t, const std::atomic<bool>&) const override {
      return absl::UnimplementedError("");
    }
    absl::StatusOr<storage::EventSlice> Events(std::string_view key, std::string_view range_end, api::Revision from,
                                               bool previous, size_t events_max) const override {
      if (from.value < history_->compacted) return api::ErrCompacted();
      ++history_->reads;
      auto batch = std::make_shared<storage::EventBatch>();
      const api::Revision next = Visit(from, events_max, [&](const storage::Event& event) {
        batch->last = event.revision;
        if (!api::RangeContains(key, range_end, event.key)) return true;
        batch->events.push_back(event);
        if (!previous) batch->events.back().previous.reset();
        return true;
      });
      return storage::EventSlice{.events = std::move(batch), .next = next};
    }
    absl::StatusOr<api::Revision> VisitEventKeys(api::Revision from, size_t events_max,
                                                 VisitEventKey visit) const override {
      if (from.value < history_->compacted) return api::ErrCompacted();
      ++history_->searches;
      return Visit(from, events_max, [&](const storage::Event& event) { return visit(event.revision, event.key); });
    }

   private:
    // Complete revisions with about `events_max` events, until `visit` returns false. Returns the next revision.
    api::Revision Visit(api::Revision from, size_t events_max,
                        absl::FunctionRef<bool(const storage::Event&)> visit) const {
      size_t rows = 0;
      bool is_full = false;
      api::Revision last;
      for (const storage::Event& event : history_->events) {
        if (event.revision < from || event.revision.value > revision_) continue;
        if (is_full && last < event.revision) return event.revision;
        last = event.revision;
        is_full = !visit(event) || is_full || ++rows >= events_max;
      }
      return api::Revision{revision_ + 1};
    }

    std::shared_ptr<History> history_;
    const int64_t revision_;
  };

  std::shared_ptr<History> history_ = std::make_shared<History>();
  std::map<std::string, Version> live_;
};

}  // namespace regent::server
