#include "server/healing/repair/hash_questions.h"

#include <algorithm>
#include <memory>

namespace regent::server {
namespace {

constexpr int kPause = 9;  // times as long as the last hash took

// Without the number of the question.
HashAnswer AnswerFrom(const absl::StatusOr<api::HashKvResult>& result) {
  if (!result.ok()) return {.outcome = HashAnswer::Outcome::kFailed};
  return {.outcome = HashAnswer::Outcome::kDone,
          .hash = result->hash,
          .compacted = std::max<int64_t>(result->compact_revision, 0),
          .revision = result->revision.value};
}

}  // namespace

void HashQuestions::Add(uint64_t from, const HashQuestion& question) {
  if (Lacks(question)) return AnswerBehind(from, question);
  waiting_.insert_or_assign(from, question);
  HashNext();
}

bool HashQuestions::Lacks(const HashQuestion& question) const {
  const std::shared_ptr<const storage::View> view = replica_.seams.state_machine.view();
  return view->revision().value < question.revision || view->compacted().value < question.compacted;
}

// The other member had applied its entries before it asked, so a read that begins now waits for them.
void HashQuestions::AnswerBehind(uint64_t to, const HashQuestion& question) {
  answer_(to, {.number = question.number, .outcome = HashAnswer::Outcome::kBehind});
  const auto after_read = [this, to, question](const absl::Status& read) {
    if (!read.ok() || !Lacks(question)) return;
    answer_(to, {.number = question.number,
                 .hash = HashAnswer::kLackingHash,
                 .compacted = question.compacted,
                 .revision = replica_.seams.state_machine.view()->revision().value});
  };
  replica_.gate.WaitOnRaftLoop(replica_.Bounded(MonotonicTime::max()), ReadGate::Until::kApplied, after_read);
}

void HashQuestions::HashNext() {
  if (is_hashing_ || waiting_.empty()) return;
  is_hashing_ = true;
  const int64_t revision = waiting_.begin()->second.revision;
  const MonotonicTime begun = replica_.seams.raft_loop.Now();
  replica_.seams.apply_loop.Post([this, revision, begun] {
    replica_.hash_jobs.Read(revision, [this, revision, begun](const absl::StatusOr<api::HashKvResult>& result) {
      replica_.seams.raft_loop.Post([this, revision, begun, result] { OnHash(revision, begun, result); });
    });
  });
}

void HashQuestions::OnHash(int64_t revision, MonotonicTime begun, const absl::StatusOr<api::HashKvResult>& result) {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  is_hashing_ = false;
  pause_until_ = now + kPause * (now - begun);
  HashAnswer answer = AnswerFrom(result);
  std::map<uint64_t, HashQuestion> answered;
  for (const auto& [from, question] : waiting_) {
    // A question that arrived in the meantime may need a newer compaction.
    const bool has_compaction = answer.outcome != HashAnswer::Outcome::kDone || answer.compacted >= question.compacted;
    if (question.revision == revision && has_compaction) answered.emplace(from, question);
  }
  for (const auto& [from, question] : answered) waiting_.erase(from);
  for (const auto& [from, question] : answered) {
    answer.number = question.number;
    answer_(from, answer);
  }
  HashNext();
}

}  // namespace regent::server
