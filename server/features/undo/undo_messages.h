// What `regent archive undo` asks of a member, and what the member reports. All functions are pure.
//
//   report = ("running" | "done" | "failed" | "unknown") "\n" REVISION [" " span] "\n" note "\n" output
//   span   = FIRST "-" [LAST]
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

// Version 0.2.0 checks no plan, and would take an order to take back for an undo. It knows only the second path, and no span.
inline constexpr char kUndoPath[] = "/archive/checked-undo";
inline constexpr char kFormerUndoPath[] = "/archive/undo";
inline constexpr size_t kUndoPrefixBytesMax = 4096;

// The keys to bring back.
struct UndoScope {
  bool is_namespace = false;
  std::string name;  // of the namespace, or the prefix

  std::string_view Prefix() const;  // of all its keys
  bool Contains(std::string_view key) const;
  std::string Text() const;  // "the namespace shop"
};

// The revisions within which an undo has created its keys.
struct UndoSpan {
  int64_t first = 0;  // 0: there is none
  int64_t last = INT64_MAX;
  bool Contains(int64_t revision) const { return first != 0 && first <= revision && revision <= last; }
  bool operator==(const UndoSpan&) const = default;
};

struct UndoOrder {
  UndoScope scope;
  // Without either, the target precedes the last deletion.
  std::optional<int64_t> revision;
  std::optional<int64_t> time;  // Unix seconds
  bool writes = false;
  bool is_forced = false;
  UndoSpan taken_back = {};
  UndoSpan resumed = {};             // of a job that was lost with its member
  bool skips_restart_check = false;  // controller_restart.h
  bool takes_back() const { return taken_back.first != 0; }
};

// Flags or a query: namespace, prefix, revision, time (in Unix seconds), force, skip-restart-check, take-back, resumed and yes. Other
// names are ignored.
using UndoFields = std::vector<std::pair<std::string, std::string>>;

// InvalidArgument, with a text for the operator.
absl::StatusOr<UndoOrder> ParseUndoOrder(const UndoFields& fields);
UndoFields FieldsOfOrder(const UndoOrder& order);

struct UndoReport {
  enum class State : uint8_t { kRunning, kDone, kFailed, kUnknown };  // kUnknown: this member has no such job
  State state = State::kRunning;
  int64_t revision = 0;  // of the plan; 0: there is none yet, or it has nothing to write
  std::string note;      // one line: the progress, or why the job has failed
  std::string output;    // whole lines; it only grows
  UndoSpan span = {};    // as soon as `revision` is known; it ends with the last write
  bool operator==(const UndoReport&) const = default;
};

std::string EncodeUndoReport(const UndoReport& report);
std::optional<UndoReport> DecodeUndoReport(std::string_view text);

}  // namespace regent::server
