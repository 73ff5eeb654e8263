#include "server/core/replica/proposer.h"

#include <utility>
#include <variant>

#include "storage/state/command.h"

namespace regent::server {

RaftDriver::Request Proposer::Make(api::WriteRequest body, uint64_t leader_term, MonotonicTime deadline,
                                   api::Done<api::WriteResult> done, api::Identity caller) {
  const uint64_t sequence = NextSequence();
  const size_t kind = body.index();
  const auto* const remove = std::get_if<api::MemberRemoveRequest>(&body);
  const bool removes_this_member = remove != nullptr && remove->id == replica_.options.member_id;
  return {.command = storage::EncodeCommand({.request = {.node = replica_.options.member_id, .sequence = sequence},
                                             .leader_term = leader_term,
                                             .body = std::move(body),
                                             .caller = std::move(caller)}),
          .proposal = {.sequence = sequence,
                       .deadline = deadline,
                       .kind = kind,
                       .begun = replica_.seams.raft_loop.Now(),
                       .done = std::move(done),
                       .removes_this_member = removes_this_member}};
}

RaftDriver::Request Proposer::ForClient(api::WriteRequest body, MonotonicTime deadline,
                                        api::Done<api::WriteResult> done, api::Identity caller) {
  if (IsMembershipChange(body.index())) return Make(std::move(body), 0, deadline, std::move(done), std::move(caller));
  const raft::Term term{replica_.driver.term()};  // the driver corrects it if it changes
  RaftDriver::Request request = Make(std::move(body), term.value, deadline, std::move(done), std::move(caller));
  request.proposal.stamp = term;
  return request;
}

// The old sequence must not be used again: its entry may still come, and would be answered.
void Proposer::ProposeAgain(std::vector<Proposal> proposals) {
  for (Proposal& proposal : proposals) {
    proposal.sequence = NextSequence();
    replica_.driver.ProposeAgain(std::move(proposal));
  }
  replica_.driver.Turn();
}

void Proposer::ProposeOwn(api::WriteRequest body, uint64_t leader_term, absl::AnyInvocable<void(absl::Status)> done) {
  Loop& loop = replica_.seams.raft_loop;
  auto answered = [&loop, done = std::move(done)](const absl::StatusOr<api::WriteResult>& result) mutable {
    loop.Post([done = std::move(done), status = result.status()]() mutable { done(status); });
  };
  const bool raises_format = leader_term != 0 && std::holds_alternative<api::FormatRaiseRequest>(body);
  RaftDriver::Request request =
      Make(std::move(body), leader_term, replica_.Bounded(MonotonicTime::max()), std::move(answered), {});
  request.raises_format = raises_format;
  replica_.driver.ProposeHere(std::move(request));
  replica_.driver.Turn();
}

}  // namespace regent::server
