#include "server/core/replica/settling.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "raft/planted_bug.h"

namespace regent::server {

Settling::Settling(Loop& loop, LogDriver& log, Applier& applier, const ShownBefore& before, const NodeMutants& mutants)
    : loop_(loop),
      log_(log),
      applier_(applier),
      mutants_(mutants),
      doubtful_through_(before.is_all ? raft::Index{} : before.last_index),
      handed_(before.committed.value) {
  if (before.is_all && before.committed < before.last_index) bound_ = before.committed;
  log_.OnCommitted(before.committed);
}

void Settling::Apply(std::vector<raft::Entry> entries, std::vector<Proposal> proposals) {
  const bool named =
      !bound_.has_value() || entries.back().index <= *bound_ || PLANTED(mutants_.keep_mark_when_applying);
  if (held_.empty() && named) return Hand(std::move(entries), std::move(proposals));
  held_.insert(held_.end(), std::make_move_iterator(entries.begin()), std::make_move_iterator(entries.end()));
  if (!proposals.empty()) applier_.Apply({}, std::move(proposals));
  if (std::exchange(taking_back_, true)) return;
  log_.Settle(std::nullopt, [this] { loop_.Post([this] { OnTakenBack(); }); });
}

void Settling::OnTakenBack() {
  taking_back_ = false;
  bound_.reset();
  if (!held_.empty()) Hand(std::exchange(held_, {}), {});
}

void Settling::Hand(std::vector<raft::Entry> entries, std::vector<Proposal> proposals) {
  const uint64_t last = entries.back().index.value;
  if (last > handed_.load(std::memory_order_relaxed)) {
    handed_.store(last);
    log_.OnCommitted({last});
  }
  applier_.Apply(std::move(entries), std::move(proposals));
}

void Settling::Settle() {
  const std::optional<raft::Index> last = final_index();
  if (taking_back_ || !last.has_value()) return;
  bound_ = last;
  log_.Settle(last, [] {});
}

void Settling::OnInstalled(raft::Index index) {
  handed_.store(index.value);
  log_.OnCommitted(index);
  if (!taking_back_) bound_.reset();  // the log has restarted, so the old mark no longer counts
}

std::optional<raft::Index> Settling::final_index() const {
  const raft::Index handed{handed_.load()};
  if (handed < doubtful_through_) return std::nullopt;
  return handed;
}

}  // namespace regent::server
