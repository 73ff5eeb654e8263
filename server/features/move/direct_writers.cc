#include "server/features/move/direct_writers.h"

#include <algorithm>
#include <utility>

namespace regent::server {
namespace {

constexpr size_t kDirectKeysMax = 5;
constexpr size_t kOpenRevisionsMax = 200'000;

// Each kube-apiserver renews a key with its address, which tells the most.
bool NamesApiServer(const DirectWriters::Put& put) { return put.key.contains("/masterleases/"); }

}  // namespace

void DirectWriters::Watch(int64_t revision, MonotonicTime now) {
  if (since_.has_value()) return;
  since_ = now;
  seen_ = revision;
}

void DirectWriters::Pause() { since_.reset(); }

void DirectWriters::OnPut(int64_t revision, std::string_view key, MonotonicTime now) {
  if (!since_.has_value() || revision <= seen_) return;
  seen_ = revision;
  if (!forwarded_.contains(revision) && unreported_.size() < kOpenRevisionsMax)
    unreported_[revision] = {revision, std::string(key.substr(0, kShownKeyBytes)), now};
  forwarded_.erase(forwarded_.begin(), forwarded_.upper_bound(revision));
}

void DirectWriters::OnForwarded(int64_t revision) {
  if (revision > seen_) forwarded_.insert(revision);
  if (forwarded_.size() > kOpenRevisionsMax) forwarded_.erase(forwarded_.begin());
  unreported_.erase(revision);
  std::erase_if(direct_, [revision](const Put& put) { return put.revision == revision; });
}

const std::vector<DirectWriters::Put>& DirectWriters::Evaluate(MonotonicTime now) {
  for (; !unreported_.empty() && now - unreported_.begin()->second.at >= kGrace;
       unreported_.erase(unreported_.begin())) {
    Put& put = unreported_.begin()->second;
    std::erase_if(direct_, [&put](const Put& earlier) { return earlier.key == put.key; });
    if (direct_.size() == kDirectKeysMax) {
      const auto plain = std::find_if_not(direct_.rbegin(), direct_.rend(), NamesApiServer);
      direct_.erase(std::prev(plain == direct_.rend() ? direct_.end() : plain.base()));
    }
    direct_.insert(direct_.begin(), std::move(put));
  }
  return direct_;
}

}  // namespace regent::server
