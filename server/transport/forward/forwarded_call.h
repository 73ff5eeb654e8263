// A unary call on its way to the members. If its member is lost or stops serving, it turns to another one, until the request
// timeout: a read is sent again, and a named write is asked for (server/core/replica/named_writes.h). Other writes end with an unknown
// outcome.
//
// A read whose response may be large is first sent with a limit. If it exceeds that, it is sent again, alone.
//
// Threads: any, one step at a time.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "server/transport/forward/attempt_rules.h"
#include "server/transport/forward/forwarding.h"

namespace regent::server {

class ForwardedCall final : public Forwarded, public std::enable_shared_from_this<ForwardedCall> {
 public:
  struct Parts {
    const api::MethodFacts& method;
    std::shared_ptr<api::Call> client;
    api::SharedBytes request;
    CallNeeds needs;
    // Of a member with data, for a read that exceeds all turns together: its own are sent while they are read. May be null.
    std::function<void(std::shared_ptr<api::Call>, std::string_view request)> answer_here = nullptr;
  };

  ForwardedCall(Forwarding& forwarding, Parts parts);

  void Attempt();
  bool Review(const Standing& standing) override;
  void End(const absl::Status& why) override;

 private:
  void Send(const MemberLinks::Target& target);
  void OnEnd(Upstream::Fate fate, absl::StatusOr<api::WireMessage> result);
  Outcome OutcomeOf(Upstream::Fate fate, const absl::Status& status) const;
  void OnTooLarge();
  void AnswerHere();
  bool Leave();  // true for the first caller
  void Fail(const absl::Status& status);

  Forwarding& forwarding_;
  const Parts parts_;
  const MonotonicTime until_;  // for the start of an attempt
  // Owned by the running step:
  int attempts_ = 0;
  api::WriteName name_;  // of the last attempt
  bool asks_ = false;    // that attempt may have had an effect
  uint64_t refused_born_ = 0;
  bool goes_alone_ = false;

  Mutex mutex_;
  bool has_ended_ ABSL_GUARDED_BY(mutex_) = false;
  bool waits_ ABSL_GUARDED_BY(mutex_) = false;  // for a member
  struct Running {
    uint64_t number = 0;
    const Channel* channel = nullptr;  // null: no attempt runs
    MonotonicTime since = {};
    bool may_move = false;
  } running_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
