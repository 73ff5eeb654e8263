// Hashes the data of this member for the members that compare their data (data_comparison.h), this one included.
//
// A hash reads all data, which may take minutes. Therefore:
//   * One hash is computed at a time.
//   * A member that asks again has given up its earlier question, so only its newest one counts. Otherwise, the questions
//     of a leader with a faster disk would pile up here, and every answer would come too late.
//   * Members that start together ask for the same revision, and one hash answers all of them.
//   * If this member is behind, it says so and reads nothing. If it is still behind after a linearizable read, the same
//     entries have given it other data, and a second answer says that.
//   * Comparisons take at most a tenth of the time: pause_until().
//
// Owner: the raft loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "absl/status/statusor.h"
#include "api/contract/results.h"
#include "server/core/replica/replica.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

class HashQuestions {
 public:
  // `answer` gets the member that asked. It may call Add.
  HashQuestions(Replica& replica, std::function<void(uint64_t member, const HashAnswer& answer)> answer)
      : replica_(replica), answer_(std::move(answer)) {}

  void Add(uint64_t from, const HashQuestion& question);

  // No regular comparison should begin earlier.
  MonotonicTime pause_until() const { return pause_until_; }

 private:
  bool Lacks(const HashQuestion& question) const;
  void AnswerBehind(uint64_t to, const HashQuestion& question);
  void HashNext();
  void OnHash(int64_t revision, MonotonicTime begun, const absl::StatusOr<api::HashKvResult>& result);

  Replica& replica_;
  const std::function<void(uint64_t member, const HashAnswer& answer)> answer_;
  std::map<uint64_t, HashQuestion> waiting_;  // by the member that asked
  bool is_hashing_ = false;
  MonotonicTime pause_until_;
};

}  // namespace regent::server
