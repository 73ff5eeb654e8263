// Metric types, and the registry that exports them in Prometheus' text format.
//
// Threads: every function of a metric may be called from any thread. Counter, Gauge and Histogram are atomics and take
// no lock. Family::With takes a lock to find the metric for its labels, so callers on a hot path should call it once
// and keep the reference. A scrape does not block updates: a histogram's sum may include observations that its buckets
// do not yet, or the reverse. Within one scrape, the buckets always add up to the count.
#pragma once

#include <atomic>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <deque>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/runtime/mutex.h"

namespace regent::server {

class Counter {
 public:
  static constexpr std::string_view kType = "counter";
  void Increment(uint64_t by = 1) { value_.fetch_add(by, std::memory_order_relaxed); }
  uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

class Gauge {
 public:
  static constexpr std::string_view kType = "gauge";
  void Set(double value) { value_.store(value, std::memory_order_relaxed); }
  void Add(double by) { value_.fetch_add(by, std::memory_order_relaxed); }
  double value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<double> value_{0};
};

// A counter with fractions, for values of the operating system such as seconds. It is set, but only grows.
class DoubleCounter : public Gauge {
 public:
  static constexpr std::string_view kType = "counter";
};

// The upper bounds of a histogram: `count` bounds start, start × factor, start × factor², …, and infinity.
struct Buckets {
  double start = 0;
  double factor = 2;
  int count = 0;
};

class Histogram {
 public:
  static constexpr std::string_view kType = "histogram";
  explicit Histogram(Buckets buckets);
  explicit Histogram(std::vector<double> upper_bounds);  // in ascending order
  void Observe(double value, uint64_t times = 1);
  void Observe(std::chrono::steady_clock::duration duration, uint64_t times = 1) {
    Observe(std::chrono::duration<double>(duration).count(), times);
  }

  const std::vector<double>& upper_bounds() const { return upper_bounds_; }
  uint64_t bucket(size_t index) const { return counts_[index].load(std::memory_order_relaxed); }  // not cumulative
  double sum() const { return sum_.load(std::memory_order_relaxed); }

 private:
  std::vector<double> upper_bounds_;                 // ascending, without infinity
  std::unique_ptr<std::atomic<uint64_t>[]> counts_;  // one per bound, and one for infinity
  std::atomic<double> sum_{0};
};

// A metric with its name, as seen by the registry. Name, help and label names must be string literals.
class NamedMetric {
 public:
  NamedMetric(const char* name, const char* help) : name_(name), help_(help) {}
  NamedMetric(const NamedMetric&) = delete;
  NamedMetric& operator=(const NamedMetric&) = delete;
  virtual ~NamedMetric() = default;
  virtual void AppendText(std::string& out) const = 0;
  std::string_view name() const { return name_; }

 protected:
  void AppendHeading(std::string_view type, std::string& out) const;

 private:
  const char* name_;
  const char* help_;
};

class MetricsRegistry {
 public:
  // Called by the constructors of metrics. A metric must exist as long as the registry may be scraped.
  void Register(const NamedMetric* metric);

  // `hook` runs on the scraping thread before every scrape, to update metrics that are computed on demand.
  void BeforeScrape(std::function<void()> hook);

  // All metrics in Prometheus' text format (version 0.0.4), sorted by name.
  std::string Text() const;

 private:
  mutable Mutex mutex_;
  std::vector<const NamedMetric*> metrics_ ABSL_GUARDED_BY(mutex_);  // sorted by name
  std::deque<std::function<void()>> hooks_ ABSL_GUARDED_BY(mutex_);  // only grows, so addresses of elements stay valid
};

// A metric without labels: `Single<Counter> puts{registry, "name", "help"}`.
template <typename T>
class Single final : public T, public NamedMetric {
 public:
  template <typename... Args>
  Single(MetricsRegistry& registry, const char* name, const char* help, Args... args)
      : T(args...), NamedMetric(name, help) {
    registry.Register(this);
  }
  void AppendText(std::string& out) const override;
};

// A metric with labels: `Family<Counter> failures{registry, "name", "help", {"label"}}; failures.With({"value"})`.
// A family without any label values yet is omitted from the text. Label values must come from a small fixed set.
template <typename T>
class Family final : public NamedMetric {
 public:
  template <typename... Args>
  Family(MetricsRegistry& registry, const char* name, const char* help, std::vector<std::string> labels, Args... args)
      : NamedMetric(name, help), labels_(std::move(labels)), make_([args...] { return std::make_unique<T>(args...); }) {
    registry.Register(this);
  }

  // The metric with these label values, one per label. The first call creates it. The reference stays valid.
  T& With(std::initializer_list<std::string_view> values);
  // The same, but null if With has not created it.
  const T* Find(std::initializer_list<std::string_view> values) const;

  // For gauges whose labels come and go: the family has exactly these values afterwards, by label values. REQUIRES: the
  // caller keeps no reference from With.
  void SetAll(const std::map<std::vector<std::string>, double>& gauges) requires std::same_as<T, Gauge>;

  void AppendText(std::string& out) const override;

 private:
  struct Member {
    std::vector<std::string> values;
    std::shared_ptr<T> metric;  // shared with a scrape that runs while SetAll replaces the members
  };
  const std::vector<std::string> labels_;
  const std::function<std::unique_ptr<T>()> make_;
  mutable Mutex mutex_;
  std::deque<Member> members_ ABSL_GUARDED_BY(mutex_);  // in order of creation
};

// Formats a number like Go's Prometheus library: the shortest text that parses to the same double.
std::string FormatMetricValue(double value);

extern template class Single<Counter>;
extern template class Single<Gauge>;
extern template class Single<DoubleCounter>;
extern template class Single<Histogram>;
extern template class Family<Counter>;
extern template class Family<Gauge>;
extern template class Family<Histogram>;

}  // namespace regent::server
