// Compares the data of the members, as etcd does, to find a member whose data was changed by its disk or by a bug:
//
//   * The leader compares all members at an interval, and after compactions. If a member differs, the leader raises the
//     alarm CORRUPT for it. From then on, all members refuse writes, until an operator replaces the member and disarms the
//     alarm. Nothing is compared while the alarm is active.
//   * A member that starts with data compares itself with the others before it serves clients. If it differs, the process
//     ends.
//
// With healing on, a member that FindOutvotedMember names is recorded as an incident instead. It ends, keeps its data aside and
// is replaced. If another one differs before an operator has confirmed that, the majority may be copies of one bad store, and
// the rules above apply.
//
// ComparisonOptions turn each of them on. One comparison has these steps:
//   1. All members hash their data at the newest revision of the member that asks (hash_questions.h), at the same time.
//      It asks those again that are behind or have restarted.
//   2. Members that are not connected or do not answer in time are left out. A log line names them. The leader also leaves
//      out those that may have returned with lost writes: they must differ, and the history guard replaces them.
//   3. different_members.h decides who differs.
// So neither a lagging member nor a compaction in the meantime causes a false alarm.
//
// A comparison reads all data. If it takes more than a tenth of the interval, the leader compares less often.
//
// Owner: the raft loop, except where a function says otherwise.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "server/core/kv/reads.h"
#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/core/replica/proposer.h"
#include "server/healing/history/history_guard.h"
#include "server/healing/repair/different_members.h"
#include "server/healing/repair/hash_questions.h"

namespace regent::server {

class DataComparison {
 public:
  DataComparison(Replica& replica, Proposer& proposer, Reads& reads, const Directory& directory,
                 const Leadership& leadership, const HistoryGuard& history);

  // `serve` runs on the apply loop, at once or after the comparison with the others. If this member differs, on_fatal is
  // called instead. Call it once, on the apply loop, when everything committed before the start is applied here.
  void BeforeServing(Loop::Task serve);
  // Call it at every heartbeat interval.
  void Tick();
  // Members answer questions from their start on, also before they serve clients.
  void OnNote(raft::NodeId from, const PeerNote& note);

 private:
  struct Round {
    HashQuestion question;
    MonotonicTime begun;
    MonotonicTime until = MonotonicTime::max();  // the deadline of the others, known when this member has its own hash
    std::map<uint64_t, MonotonicTime> missing;   // members without an answer, and when to ask them
    HashAnswers answers;
  };

  bool IsAlarmActive() const;
  bool IsDue();
  void Begin();
  void Continue();
  bool CanAnswer(uint64_t member) const;
  bool Ask(uint64_t member);
  void OnAnswer(uint64_t member, const HashAnswer& answer);
  bool IsComplete(MonotonicTime now) const;
  void Finish();
  void JudgeOwn(const Round& round);
  void JudgeAll(Round round, const NewestRevisions& newest);
  std::optional<uint64_t> FindReplaceable(const Round& round, const NewestRevisions& newest) const;
  void RecordDifference(uint64_t member, const Round& round, absl::AnyInvocable<void(absl::Status)> done);
  void LeaveIfRecorded();
  void RaiseAlarm(uint64_t member);
  void LogLeftOut(const Round& round) const;
  std::string HashText(const Round& round) const;

  Replica& replica_;
  Proposer& proposer_;
  Reads& reads_;
  const Directory& directory_;
  const Leadership& leadership_;
  const HistoryGuard& history_;
  const uint64_t self_;
  HashQuestions questions_;
  uint64_t last_number_;
  bool is_due_ = false;  // but the pause after the last comparison is not over
  MonotonicTime next_;   // regular comparison
  MonotonicTime next_for_healing_;
  bool has_left_ = false;
  MonotonicTime next_look_;      // for a compaction
  int64_t seen_compaction_ = 0;  // at the last look
  std::optional<Round> round_;   // the comparison in progress
  Loop::Task serve_;             // null: clients are served, or the node is not ready yet
};

}  // namespace regent::server
