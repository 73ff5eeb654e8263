#include "tests/sim/simulated_bucket.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "glog/logging.h"

namespace regent::sim {

class SimulatedBucket::Direct final : public storage::Bucket {
 public:
  explicit Direct(SimulatedBucket& store) : store_(store) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    store_.Store(name, std::string(bytes));
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) override {
    const auto found = store_.objects_.find(name);
    if (found == store_.objects_.end()) return absl::NotFoundError("there is no object " + name);
    if (store_.cold_.contains(name)) return absl::Status(storage::kInColdStorage, "the object is in cold storage");
    if (found->second.size() > bytes_max) return absl::DataLossError("the object " + name + " is too large");
    return found->second;
  }

  absl::StatusOr<storage::ListedPage> List(const std::string& prefix, const std::string& after,
                                           size_t count_max) override {
    const Objects& objects = store_.objects_;
    storage::ListedPage page;
    auto next = after < prefix ? objects.lower_bound(prefix) : objects.upper_bound(after);
    for (; next != objects.end() && next->first.starts_with(prefix) && !page.has_more; ++next) {
      page.has_more = page.objects.size() == count_max;
      if (!page.has_more) page.objects.push_back({next->first, next->second.size()});
    }
    return page;
  }

  absl::Status Delete(const std::string& name) override {
    store_.Erase(name);
    return absl::OkStatus();
  }

  std::optional<int64_t> answered_at() const override { return std::nullopt; }
  void Cancel() override {}

 private:
  SimulatedBucket& store_;
};

class SimulatedBucket::Remote final : public storage::Bucket {
 public:
  Remote(SimulatedBucket& store, std::string machine, std::weak_ptr<void> process, std::string key)
      : store_(store), machine_(std::move(machine)), process_(std::move(process)), key_(std::move(key)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    const auto put = [&store = store_, name, copy = std::string(bytes)] { store.Store(name, copy); };
    REGENT_RETURN_IF_ERROR(Send(bytes.size(), put, store_.faults_.put_time));
    if (store_.faults_.delays_puts != Duration::zero()) {
      store_.loop_.PostAfter(store_.faults_.delays_puts, put);
      return absl::UnavailableError("the bucket does not answer");
    }
    if (store_.faults_.refuses_puts) return Refuse("the bucket is full");
    if (store_.faults_.refuses_replacing && store_.objects_.contains(name)) return Refuse("the object is locked");
    if (const auto last = store_.written_at_.find(name); store_.faults_.limits_writes &&
                                                         last != store_.written_at_.end() &&
                                                         store_.loop_.Now() - last->second < std::chrono::seconds(1)) {
      ++store_.counters_.limited_writes;
      return absl::UnavailableError("the name is written too often");
    }
    LOG(INFO) << "== put " << name;
    put();
    if (store_.clock_ == BucketClock::kInPuts) answered_at_ = store_.UnixSeconds();
    return Travel(0);
  }

  absl::StatusOr<std::string> Get(const std::string& name, size_t bytes_max) override {
    REGENT_RETURN_IF_ERROR(Send(0, [] {}));
    if (store_.loop_.Now() < store_.faults_.refuses_gets_until)
      return absl::UnavailableError("the bucket is overloaded");
    absl::StatusOr<std::string> bytes = direct_.Get(name, bytes_max);
    REGENT_RETURN_IF_ERROR(Travel(bytes.ok() ? bytes->size() : 0));
    return bytes;
  }

  absl::StatusOr<storage::ListedPage> List(const std::string& prefix, const std::string& after,
                                           size_t count_max) override {
    REGENT_RETURN_IF_ERROR(Send(0, [] {}));
    storage::ListedPage page = direct_.List(prefix, after, count_max).value();
    store_.counters_.listed += page.objects.size();
    REGENT_RETURN_IF_ERROR(Travel(kListedNameBytes * page.objects.size()));
    return page;
  }

  absl::Status Delete(const std::string& name) override {
    const auto erase = [&store = store_, name] {
      if (!store.faults_.refuses_deletes) store.Erase(name);
    };
    REGENT_RETURN_IF_ERROR(Send(0, erase));
    LOG(INFO) << "== delete " << name;
    erase();
    return store_.faults_.refuses_deletes ? Refuse("the bucket refuses to delete") : Travel(0);
  }

  std::optional<int64_t> answered_at() const override { return answered_at_; }
  void SetTimeout(Duration timeout) override { timeout_ = timeout; }
  absl::Status Pause(Duration duration) override { return Wait(duration); }

  void Cancel() override {
    is_cancelled_ = true;
    if (blocked_ != nullptr) blocked_->Wake();
  }

 private:
  static constexpr size_t kListedNameBytes = 200;

  // OK: the request has arrived. Otherwise, `late` may run at some time.
  absl::Status Send(size_t bytes, Loop::Task late, Duration latency = {}) {
    answered_at_.reset();
    const BucketFaults& faults = store_.faults_;
    BucketCounters& counters = store_.counters_;
    if (faults.latency_max != Duration::zero())
      latency += Duration(store_.random_() % static_cast<uint64_t>(faults.latency_max.count()));
    if (latency + 2 * faults.delay > timeout_ && !has_ended()) {
      ++counters.timeouts;
      store_.loop_.PostAfter(latency + faults.delay, std::move(late));
      REGENT_RETURN_IF_ERROR(Wait(timeout_));
      return absl::UnavailableError("the bucket does not answer");
    }
    if (latency != Duration::zero()) REGENT_RETURN_IF_ERROR(Wait(latency));
    REGENT_RETURN_IF_ERROR(Travel(bytes));
    if (++counters.requests == faults.refuses_request) return absl::UnavailableError("the bucket is overloaded");
    if (key_ == faults.deleted_key) return Refuse("the access key is unknown");
    const bool is_unlucky = faults.fails_one_in != 0 && store_.random_() % faults.fails_one_in == 0;
    if (!is_unlucky && !faults.is_down && !faults.down_for.contains(machine_)) {
      if (store_.clock_ == BucketClock::kAlways) answered_at_ = store_.UnixSeconds();
      return absl::OkStatus();
    }
    ++counters.failures;
    if (faults.fails_with_effect) {
      ++counters.late_effects;
      const uint64_t delay = store_.random_() % static_cast<uint64_t>(kLateMax.count());
      store_.loop_.PostAfter(Duration(delay % 2 == 0 ? 0 : delay), std::move(late));
    }
    if (faults.hangs) {
      ++counters.hangs;
      REGENT_RETURN_IF_ERROR(Wait(timeout_));
    }
    return absl::UnavailableError("the bucket does not answer");
  }

  absl::Status Refuse(const char* why) {
    ++store_.counters_.refusals;
    return absl::PermissionDeniedError(why);
  }

  // A transfer that is under way speeds up when the link is mended.
  absl::Status Travel(size_t bytes) {
    uint64_t rate = store_.faults_.bytes_per_second;
    for (; rate != 0 && bytes > rate; rate = store_.faults_.bytes_per_second) {
      REGENT_RETURN_IF_ERROR(Wait(std::chrono::seconds(1)));
      bytes -= rate;
    }
    return Wait(store_.faults_.delay +
                std::chrono::milliseconds(1 + store_.random_() % 20 + (rate == 0 ? 0 : 1000 * bytes / rate)));
  }

  absl::Status Wait(Duration duration) {
    CHECK(store_.running_ != nullptr) << "the bucket is called on a loop that must not block";
    CHECK(blocked_ == nullptr) << "two loops use one bucket";
    blocked_ = store_.running_;
    if (!has_ended()) blocked_->Block(duration);
    blocked_ = nullptr;
    return has_ended() ? absl::CancelledError("the request was cancelled") : absl::OkStatus();
  }

  bool has_ended() const { return is_cancelled_ || process_.expired(); }

  SimulatedBucket& store_;
  Direct direct_{store_};
  const std::string machine_;
  const std::weak_ptr<void> process_;
  const std::string key_;
  Duration timeout_ = std::chrono::seconds(30);
  BlockingLoop* blocked_ = nullptr;
  std::optional<int64_t> answered_at_;
  bool is_cancelled_ = false;
};

std::unique_ptr<server::StoppableLoop> SimulatedBucket::MakeBlocking(std::unique_ptr<server::StoppableLoop> loop) {
  return std::make_unique<BlockingLoop>(std::move(loop), running_);
}

std::unique_ptr<storage::Bucket> SimulatedBucket::Connect(const std::string& machine, std::weak_ptr<void> process,
                                                          std::string key) {
  return std::make_unique<Remote>(*this, machine, std::move(process), std::move(key));
}

std::unique_ptr<storage::Bucket> SimulatedBucket::Inspect() { return std::make_unique<Direct>(*this); }

int64_t SimulatedBucket::UnixSeconds() const {
  return (loop_.Now().time_since_epoch() + kEpoch) / std::chrono::seconds(1);
}

void SimulatedBucket::Store(const std::string& name, const std::string& bytes) {
  ++counters_.puts;
  on_put(name, bytes);
  objects_[name] = bytes;
  if (faults_.limits_writes) written_at_[name] = loop_.Now();
  cold_.erase(name);
}

void SimulatedBucket::Erase(const std::string& name) {
  if (!objects_.contains(name)) return;
  ++counters_.deletes;
  on_delete(name);
  objects_.erase(name);
}

}  // namespace regent::sim
