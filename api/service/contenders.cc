#include "api/service/contenders.h"

#include <utility>

namespace regent::api {

std::optional<Contenders::Ticket> Contenders::Add(const std::string& key, std::function<void()> abort) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (is_stopping_) return std::nullopt;
  ++keys_[key].calls;
  aborts_.emplace(++last_ticket_, std::move(abort));
  return last_ticket_;
}

// The key may have been deleted and put again while an earlier call still waits.
void Contenders::OnPut(const std::string& key, Revision created) {
  const std::lock_guard<std::mutex> lock(mutex_);
  Key& known = keys_.at(key);
  if (created > known.claim.created) known = {.calls = known.calls, .claim = {.created = created}};
  if (created == known.claim.created) ++known.claim.version;
}

void Contenders::OnWon(const std::string& key, Revision created) {
  const std::lock_guard<std::mutex> lock(mutex_);
  Key& known = keys_.at(key);
  if (created == known.claim.created) known.is_won = true;
}

std::optional<Contenders::Claim> Contenders::Leave(const std::string& key) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (--keys_.at(key).calls > 0) return std::nullopt;
  const Key last = keys_.extract(key).mapped();
  return last.is_won || last.claim.version == 0 ? std::nullopt : std::optional(last.claim);
}

void Contenders::Remove(Ticket ticket) {
  std::function<void()> on_stopped;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    aborts_.erase(ticket);
    if (aborts_.empty()) on_stopped = std::exchange(on_stopped_, nullptr);
  }
  if (on_stopped) on_stopped();
}

void Contenders::Stop(std::function<void()> done) {
  std::map<Ticket, std::function<void()>> aborts;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    is_stopping_ = true;
    aborts = aborts_;
    if (!aborts.empty()) on_stopped_.swap(done);
  }
  if (aborts.empty()) return done();
  for (const auto& [ticket, abort] : aborts) abort();
}

}  // namespace regent::api
