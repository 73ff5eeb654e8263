#include "server/core/watch/watch_events.h"

#include "api/contract/wire.h"

namespace regent::server {

api::SharedBytes EncodeEvent(const storage::Event& event, bool prev_kv) {
  const api::EventType type = event.type == storage::Event::Type::kPut ? api::EventType::kPut : api::EventType::kDelete;
  std::optional<std::string_view> previous;
  if (prev_kv && event.previous.has_value()) previous = *event.previous;
  return std::make_shared<const std::string>(api::EncodeWatchEvent(type, event.key, event.rest, previous));
}

const api::SharedBytes& WatchEvents::Encoded(size_t position, bool prev_kv) {
  const storage::Event& event = batch_->events[position];
  Forms& forms = encoded_[position];
  api::SharedBytes& form = prev_kv && event.previous.has_value() ? forms.with_previous : forms.plain;
  if (form == nullptr) form = EncodeEvent(event, prev_kv);
  return form;
}

void RecentEvents::Add(std::shared_ptr<WatchEvents> events, MonotonicTime now) {
  if (events->batch().too_large) return Clear();
  events_ += events->batch().events.size();
  bytes_ += events->batch().bytes;
  batches_.push_back(std::move(events));
  added_.push_back(now);
  while (!batches_.empty() && (events_ > events_max_ || bytes_ > bytes_max_ || now - added_.front() > kSpan)) {
    events_ -= batches_.front()->batch().events.size();
    bytes_ -= batches_.front()->batch().bytes;
    batches_.pop_front();
    added_.pop_front();
  }
}

bool RecentEvents::Cover(api::Revision from) const {
  return !batches_.empty() && batches_.front()->batch().first <= from;
}

bool RecentEvents::Collect(const WatchInterest& interest, api::Revision from, api::Revision compacted,
                           std::vector<ReadyEvent>& into) const {
  for (const std::shared_ptr<WatchEvents>& events : batches_) {
    const storage::EventBatch& batch = events->batch();
    if (batch.last < from) continue;
    for (size_t i = 0; i < batch.events.size(); ++i) {
      const storage::Event& event = batch.events[i];
      if (event.revision < from || !interest.Wants(event) || !interest.Covers(event.key)) continue;
      const bool prev_kv = interest.prev_kv && event.revision > compacted;
      if (prev_kv && !WatchEvents::PreviousKnown(event)) return false;
      into.push_back({event.revision, events->Encoded(i, prev_kv)});
    }
  }
  return true;
}

}  // namespace regent::server
