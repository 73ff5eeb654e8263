#include "server/replica/proposer.h"

#include <utility>
#include <variant>

#include "storage/state/command.h"

namespace regent::server {

RaftDriver::Request Proposer::Make(api::WriteRequest body, uint64_t leader_term, MonotonicTime deadline,
                                   api::Done<api::WriteResult> done, api::Identity caller) {
  const uint64_t sequence = next_sequence_.fetch_add(1, std::memory_order_relaxed);
  const size_t kind = body.index();
  const auto* const remove = std::get_if<api::MemberRemoveRequest>(&body);
  const bool removes_this_member = remove != nullptr && remove->id == replica_.options.member_id;
  const bool raises_format = leader_term != 0 && std::holds_alternative<api::FormatRaiseRequest>(body);
  return {.command = storage::EncodeCommand({.request = {.node = replica_.options.member_id, .sequence = sequence},
                                             .leader_term = leader_term,
                                             .body = std::move(body),
                                             .caller = std::move(caller)}),
          .proposal = {.sequence = sequence,
                       .deadline = deadline,
                       .kind = kind,
                       .begun = replica_.seams.raft_loop.Now(),
                       .done = std::move(done),
                       .removes_this_member = removes_this_member},
          .raises_format = raises_format};
}

void Proposer::ProposeOwn(api::WriteRequest body, uint64_t leader_term, absl::AnyInvocable<void(absl::Status)> done) {
  Loop& loop = replica_.seams.raft_loop;
  auto answered = [&loop, done = std::move(done)](const absl::StatusOr<api::WriteResult>& result) mutable {
    loop.Post([done = std::move(done), status = result.status()]() mutable { done(status); });
  };
  replica_.driver.ProposeHere(
      Make(std::move(body), leader_term, replica_.Bounded(MonotonicTime::max()), std::move(answered)));
  replica_.driver.Turn();
}

}  // namespace regent::server
