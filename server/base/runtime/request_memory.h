// Admission control for incoming requests, so that many large uploads at once cannot run the server out of memory. One
// budget covers all connections of the process. A large request waits for its turn, and flow control holds back its
// client meanwhile (back-pressure). Each request has a Claim from its first bytes until its memory is freed.
//
//   tiny    up to 4 KiB    Not counted, and never delayed or refused.
//   small   up to 64 KiB   Never delayed: it fits into the first flow-control window, so it has arrived anyway.
//   large                  Needs admission. Until then, the connection accepts no more than the first window.
//
// Admission reserves the whole size of a request, so admitted requests never wait for each other. Requests are admitted
// in the order of arrival, as long as they fit into the budget. The budget counts a request once, although the process
// holds several copies of it.
//
// Small requests, and the first windows of waiting large ones, are *unreserved* bytes. Flow control cannot stop these
// bytes. So new requests are refused when the unreserved bytes exceed a multiple of the budget: above 4 times, large
// requests on connections that already have a large one; above 5 times, all large requests; above 6 times, small
// requests, too.
//
// An admitted upload that makes other requests wait loses its reservation:
//   * After a second, a slow upload moves to a second budget of the same size, if it fits there.
//   * An upload that delivers less than 64 KiB in three seconds is cancelled.
// The freed memory then goes to the newest waiting request, because the requests that arrived together with the slow
// upload may be just as slow. If the second budget is full, requests of up to an eighth of the budget overtake the
// others, and may exceed the budget by a quarter.
//
// Threads: any. A Claim has one owner at a time, and must not outlive the budget.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "server/base/runtime/mutex.h"

namespace regent::server {

inline constexpr char kStalledUploadCancelled[] =
    "regent: the client stopped sending this request while others waited for memory; it was not executed, send it "
    "again";
inline constexpr char kRequestMemoryUsedUp[] = "too many requests wait for memory: refused a new one";

class RequestMemory {
 private:
  enum class Stage : uint8_t { kNew, kWaiting, kReceiving, kSlow, kComplete };
  struct Large {
    size_t bytes = 0;
    std::atomic<Stage> stage{Stage::kNew};  // changes under the mutex
    int reviews = 0;                        // since its admission
    std::function<void()> on_admitted;
    std::list<Large*>::iterator place;  // its position in waiting_
  };

 public:
  static constexpr size_t kTinyBytes = 4 << 10;
  static constexpr size_t kSmallBytes = 65'530;  // HTTP/2's first window, without gRPC's prefix

  // Whether other large requests of the same connection are incomplete.
  enum class Siblings : uint8_t { kNone, kSome };

  // One request's use of the budget. Call OnReceived as bytes arrive, and Ask as soon as must_ask() is true. Read
  // further bytes only while may_receive() is true, and call OnComplete after the last byte.
  class Claim {
   public:
    Claim() = default;  // only to be assigned
    explicit Claim(RequestMemory& memory) : memory_(&memory) {}
    Claim(Claim&& other) noexcept { Swap(other); }
    Claim& operator=(Claim&& other) noexcept {
      Claim(std::move(other)).Swap(*this);
      return *this;
    }
    ~Claim() {
      if (large_ != nullptr || unreserved_bytes_ > 0) Release();
    }

    // OnReceived, RequireAdmission and OnComplete return false if the request must be refused.
    //
    // The incomplete request has `bytes` so far, of at most `expected_bytes`. It counts as large only once the client
    // has sent some kilobytes, so that announcing a size alone reserves nothing.
    [[nodiscard]] bool OnReceived(size_t bytes, size_t expected_bytes, Siblings siblings);
    // Treats the request as large, however little has arrived. REQUIRES: it is not large yet.
    [[nodiscard]] bool RequireAdmission(size_t expected_bytes, Siblings siblings);
    // The request has arrived, and occupies `bytes` from now on. If it was not admitted, it stops waiting and counts as
    // a small request.
    [[nodiscard]] bool OnComplete(size_t bytes);

    // Joins the queue for admission. `on_admitted` runs once, on any thread, possibly at once or after the claim has
    // been destroyed. REQUIRES: must_ask()
    void Ask(std::function<void()> on_admitted);

    // Checks the upload's progress. Call it about once a second while the request is incomplete. Returns true if the
    // request must be cancelled. `siblings`: whether other requests of the connection wait for this one.
    [[nodiscard]] bool Review(Siblings siblings);

    size_t large_bytes() const { return large_ == nullptr ? 0 : large_->bytes; }  // 0: not large
    bool must_ask() const { return large_ != nullptr && large_->stage.load() == Stage::kNew; }
    bool is_admitted() const { return large_ != nullptr && large_->stage.load() > Stage::kWaiting; }
    bool may_receive() const { return large_ == nullptr || is_admitted(); }

   private:
    void Swap(Claim& other) noexcept;
    void Release();
    void SetUnreserved(size_t bytes);

    RequestMemory* memory_ = nullptr;
    std::unique_ptr<Large> large_;
    size_t unreserved_bytes_ = 0;
    size_t received_bytes_ = 0;
    size_t reviewed_bytes_ = 0;  // received_bytes_ at the last progress
    int silent_reviews_ = 0;
  };

  // `silent_reviews`: after this many calls of Claim::Review without progress, an upload may be cancelled. The first of
  // these calls may come at once, so 4 stands for three seconds.
  explicit RequestMemory(size_t budget_bytes = SIZE_MAX / 16, int silent_reviews = 4)
      : budget_bytes_(budget_bytes), silent_reviews_max_(silent_reviews) {}

  // Returns a handle that keeps both the claim and its budget alive, for a holder that may outlive the budget's other
  // owners.
  static std::shared_ptr<const void> Share(std::shared_ptr<RequestMemory> memory, Claim claim);

  struct Use {
    size_t bytes = 0;  // reserved and unreserved
    size_t waiting_requests = 0;
  };
  Use use() const;
  size_t budget_bytes() const { return budget_bytes_; }

 private:
  using Admitted = std::vector<std::function<void()>>;

  bool HasUnreservedMoreThan(size_t budgets) const;
  void Enqueue(Large& large, std::function<void()> on_admitted);
  // Gives the request another stage and size, and admits others if that makes room.
  void Move(Large& large, Stage stage, size_t bytes);
  bool Review(Large& large, bool is_silent, Siblings siblings);
  void MoveLocked(Large& large, Stage stage, size_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Admitted Admit() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Admitted AdmitShort() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t budget_bytes_;
  const int silent_reviews_max_;
  std::atomic<size_t> unreserved_bytes_{0};
  mutable Mutex mutex_;
  size_t admitted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // kReceiving and kComplete
  size_t slow_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::list<Large*> waiting_ ABSL_GUARDED_BY(mutex_);  // oldest first
  bool newest_is_next_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
