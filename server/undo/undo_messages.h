// What `regent archive undo` asks of a member, and what the member reports. All functions are pure.
//
//   report = ("running" | "done" | "failed" | "unknown") "\n" REVISION "\n" note "\n" output
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr char kUndoPath[] = "/archive/undo";
inline constexpr size_t kUndoPrefixBytesMax = 4096;

// The keys to bring back.
struct UndoScope {
  bool is_namespace = false;
  std::string name;  // of the namespace, or the prefix

  std::string_view Prefix() const;  // of all its keys
  bool Contains(std::string_view key) const;
  std::string Text() const;  // "the namespace shop"
};

struct UndoOrder {
  UndoScope scope;
  // Without either, the target precedes the last deletion.
  std::optional<int64_t> revision;
  std::optional<int64_t> time;  // Unix seconds
  bool writes = false;
};

// Flags or a query: namespace, prefix, revision, time (in Unix seconds) and yes. Other names are ignored.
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
  bool operator==(const UndoReport&) const = default;
};

std::string EncodeUndoReport(const UndoReport& report);
std::optional<UndoReport> DecodeUndoReport(std::string_view text);

// As QuoteForShell, but a long key is shortened.
std::string QuoteKey(std::string_view key);

}  // namespace regent::server
