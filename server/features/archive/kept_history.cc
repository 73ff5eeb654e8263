#include "server/features/archive/kept_history.h"

#include <utility>

namespace regent::server {
namespace {

constexpr size_t kKeptMax = 1000;

}  // namespace

void KeptHistory::OnApplied(bool is_replaced) {
  const std::shared_ptr<const storage::View> view = store_.view();
  const std::shared_ptr<const storage::Rows> rows = view->Freeze();
  if (rows == nullptr) return;
  auto state = std::make_shared<const storage::ArchiveState>(storage::LoadArchive(*rows));
  const Kept next{storage::FrozenStore::Of(rows), state->newest.restore_point.number, view->compacted().value,
                  clock_.Now()};
  const bool is_compacted = std::exchange(compacted_, next.compacted) != next.compacted;
  std::deque<Kept> released;  // outside the lock
  const MutexLock lock(mutex_);
  if (is_replaced || state->timeline != state_->timeline) released.swap(kept_);
  const bool is_new = is_compacted || state->newest.restore_point != state_->newest.restore_point;
  if (state->timeline != 0 && is_new && kept_.size() < kKeptMax) kept_.push_back(next);
  state_ = std::move(state);
}

void KeptHistory::Release(uint64_t timeline, const storage::RestorePoint& through) {
  const MonotonicTime oldest = clock_.Now() - kept_for_;
  std::vector<Kept> released;  // outside the lock
  const MutexLock lock(mutex_);
  for (; timeline == state_->timeline && !kept_.empty(); kept_.pop_front()) {
    const bool is_passed = kept_.front().restore_point <= through.number && kept_.front().compacted <= through.revision;
    if (!is_passed && kept_.front().since > oldest) break;
    released.push_back(std::move(kept_.front()));
  }
}

std::shared_ptr<const storage::ArchiveState> KeptHistory::state() const {
  const MutexLock lock(mutex_);
  return state_;
}

// The present rows are frozen first: whatever a purge has taken from them is in `kept_` by then.
std::vector<storage::FrozenStore> KeptHistory::Stores(uint64_t timeline) const {
  const storage::FrozenStore present = storage::FrozenStore::Of(store_.view()->Freeze());
  if (storage::LoadArchive(*present.rows).timeline != timeline) return {};
  std::vector<storage::FrozenStore> stores;
  const MutexLock lock(mutex_);
  if (state_->timeline != timeline) return {};
  for (const Kept& kept : kept_) {
    if (kept.store.last <= present.last) stores.push_back(kept.store);
  }
  stores.push_back(present);
  return stores;
}

}  // namespace regent::server
