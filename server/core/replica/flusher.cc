#include "server/core/replica/flusher.h"

#include <utility>

#include "glog/logging.h"
#include "raft/planted_bug.h"

namespace regent::server {

Flusher::Flusher(Loop& loop, Loop& background, storage::StateMachine& state_machine, LogDriver& log,
                 FlushOptions options, const NodeMutants& mutants, std::function<void(const std::string& why)> on_fatal)
    : loop_(loop),
      background_(background),
      state_machine_(state_machine),
      log_(log),
      options_(options),
      mutants_(mutants),
      on_fatal_(std::move(on_fatal)) {}

void Flusher::Start() {
  persisted_since_ = loop_.Now();
  CheckLater();
}

void Flusher::CheckLater() {
  loop_.PostAfter(options_.check_interval, [this] {
    if (!stopped_) Check();
  });
}

void Flusher::Check() {
  if (!Handle(state_machine_.PersistedApplied())) return;
  const bool all = persisted_ == state_machine_.applied();
  if (all) persisted_since_ = loop_.Now();
  const uint64_t unflushed = state_machine_.applied().value - persisted_.value;
  const bool many = options_.entries_max > 0 && unflushed > options_.entries_max;
  const bool late = loop_.Now() - persisted_since_ >= options_.interval;
  if (all || (!many && !late)) return CheckLater();
  background_.Post([this] {
    loop_.Post([this, persisted = state_machine_.Flush()] {
      if (!stopped_ && Handle(persisted)) CheckLater();
    });
  });
}

void Flusher::FlushNow() { Handle(state_machine_.Flush()); }

bool Flusher::Handle(const absl::StatusOr<raft::Index>& persisted) {
  if (absl::IsResourceExhausted(persisted.status())) {
    LOG_IF(WARNING, !std::exchange(waits_for_space_, true))
        << "the disk has no space to flush the store, the log keeps its entries: " << persisted.status();
    return true;
  }
  if (!persisted.ok()) {
    on_fatal_("the store cannot be flushed: " + persisted.status().ToString());
    return false;
  }
  if (*persisted <= persisted_) return true;
  waits_for_space_ = false;
  persisted_ = *persisted;
  persisted_since_ = loop_.Now();
  const bool alone = state_machine_.Members().size() <= 1;
  log_.Release(PLANTED(mutants_.release_unflushed_log) ? state_machine_.applied() : persisted_,
               alone ? 0 : options_.log_entries_kept);
  return true;
}

}  // namespace regent::server
