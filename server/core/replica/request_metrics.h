// How long requests take, by kind and outcome: the histograms that have these labels in etcd. As in etcd, a series
// appears with its first observation.
//
// Threads: all functions may be called from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string_view>
#include <variant>

#include "api/contract/requests.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"

namespace regent::server {

// The kind of a request is the index of its alternative in WriteRequest. Two kinds of reads follow them.
inline constexpr size_t kRangeKind = std::variant_size_v<api::WriteRequest>;
inline constexpr size_t kReadTxnKind = kRangeKind + 1;

class OutcomeHistograms {
 public:
  // Finds or creates the histogram with these labels.
  using Find = std::function<Histogram&(std::string_view kind, std::string_view success)>;
  explicit OutcomeHistograms(Find find);

  void Observe(size_t kind, bool success, Duration took, size_t times = 1);

 private:
  const Find find_;
  const std::unique_ptr<std::atomic<Histogram*>[]> found_;  // null: nothing observed yet
};

struct RequestMetrics {
  explicit RequestMetrics(Metrics& metrics);

  OutcomeHistograms request;  // from the call to its result
  OutcomeHistograms apply;    // in the state machine: the mean over the turn that applied it
  OutcomeHistograms range;    // the read itself, without waiting
};

}  // namespace regent::server
