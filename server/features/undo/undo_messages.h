// The protocol between the command `regent archive undo` and the member that runs the undo as a job. An undo brings
// deleted keys back from the archive, the cluster's continuous backup. It takes the keys from a past state, the target,
// and first prints a plan of what it would create.
//
// The command sends an UndoOrder as the query of an HTTP request. The member answers each request with an UndoReport,
// in this format:
//
//   report = ("running" | "done" | "failed" | "unknown") "\n" REVISION [" " span] "\n" note "\n" output
//   span   = FIRST "-" [LAST]
//
// REVISION is the target's revision. The span is the range of revisions in which the undo writes. The operator needs
// the span to take the undo back, that is, to delete the created keys again.
//
// All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr char kUndoPath[] = "/archive/checked-undo";  // on the control socket
inline constexpr size_t kUndoPrefixBytesMax = 4096;

// The keys to bring back: a Kubernetes namespace with its objects, or all keys with a prefix.
struct UndoScope {
  bool is_namespace = false;
  std::string name;  // the name of the namespace, or the prefix

  std::string_view Prefix() const;  // a prefix that all keys of the scope share
  bool Contains(std::string_view key) const;
  std::string Text() const;  // for messages: "the namespace shop"
};

// The range of revisions, inclusive, within which an undo has created its keys.
struct UndoSpan {
  int64_t first = 0;         // 0: there is no span
  int64_t last = INT64_MAX;  // INT64_MAX: the end is not known
  bool Contains(int64_t revision) const { return first != 0 && first <= revision && revision <= last; }
  bool operator==(const UndoSpan&) const = default;
};

// The operator's request.
struct UndoOrder {
  UndoScope scope;
  // The target, as a revision or as a time. Without either, the target is the state just before the last deletion.
  std::optional<int64_t> revision;
  std::optional<int64_t> time;  // Unix seconds
  // --yes: carry out the plan. Otherwise the job only prints it.
  bool writes = false;
  // --force: override safety checks, for example to create objects that the API server probably cannot read.
  bool is_forced = false;
  // --take-back: instead of creating keys, delete those that an earlier undo has created within this span.
  UndoSpan taken_back = {};
  // Set when the command continues an earlier job that the answering member does not know, for example after a restart
  // of the member: the span in which that job has written.
  UndoSpan resumed = {};
  // --skip-restart-check: do not check that kube-controller-manager has restarted (controller_restart.h).
  bool skips_restart_check = false;
  bool takes_back() const { return taken_back.first != 0; }
};

// An order as names and values, from the command's flags or from a query. The names are namespace, prefix, revision,
// time (in Unix seconds), force, skip-restart-check, take-back, resumed and yes. Other names are ignored.
using UndoFields = std::vector<std::pair<std::string, std::string>>;

// InvalidArgument: the fields are not a valid order; the message is meant for the operator.
absl::StatusOr<UndoOrder> ParseUndoOrder(const UndoFields& fields);
// The inverse of ParseUndoOrder.
UndoFields FieldsOfOrder(const UndoOrder& order);

// The state of a job, as the command sees it when it polls.
struct UndoReport {
  enum class State : uint8_t { kRunning, kDone, kFailed, kUnknown };  // kUnknown: this member has no such job
  State state = State::kRunning;
  int64_t revision = 0;  // the target's revision; 0: there is no plan yet, or it has nothing to write
  std::string note;      // one line: the progress, or why the job has failed
  std::string output;    // whole lines for the operator; later reports only append to them
  UndoSpan span = {};    // begins as soon as `revision` is known, and gets its end after the last write
  bool operator==(const UndoReport&) const = default;
};

std::string EncodeUndoReport(const UndoReport& report);
std::optional<UndoReport> DecodeUndoReport(std::string_view text);  // nullopt: malformed

}  // namespace regent::server
