// What nodes tell each other about the history of their cluster, so that two histories are noticed
// (server/healing/history/other_histories.h). All functions are pure.
//
//   history := mark count:v (id:v term:v index:v)* count:v key:t*      v: varint; t: its length as a varint, then bytes
//   mark    := term:v index:v voters:v recovered_in:v left_behind:v
//
// Later versions may append fields, which earlier versions skip.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"
#include "raft/types.h"
#include "storage/disk/row_reader.h"

namespace regent::server {

// A place in a history. It consists of committed facts, so it never falls within one history.
struct ConfigurationEpoch {
  raft::LogEnd entry;        // the last applied configuration entry; zero: unknown
  uint64_t voters = 0;       // a digest of the voters and the pact in that entry
  raft::Term recovered_in;   // of the entry from which the last `regent recover` continued; zero: there was none
  uint64_t left_behind = 0;  // a digest of KnownHistory::left_behind, which differs for each recovery
  bool operator==(const ConfigurationEpoch&) const = default;
};

// Whether `shown` is later than `own` and has other voters. Only other voters can be a second quorum. In one history, this
// holds for a member that lags, until it has caught up.
bool IsBehind(const ConfigurationEpoch& own, const ConfigurationEpoch& shown);

// A member has this from its store. A spare has it from a member, and keeps it in the member file.
struct KnownHistory {
  ConfigurationEpoch epoch;
  std::map<uint64_t, raft::LogEnd> left_behind;  // the members that `regent recover` removed, and where it continued
  std::vector<std::string> returning;            // the keys of those that may still join without a token
  bool operator==(const KnownHistory&) const = default;
};

// `configuration`: the last applied configuration entry.
KnownHistory MakeKnownHistory(const std::optional<raft::Entry>& configuration,
                              std::map<uint64_t, raft::LogEnd> left_behind,
                              const std::vector<api::Admission>& admissions);

// The entries of one term in a log.
struct TermSpan {
  raft::Term term;
  raft::Index first, last;
  bool operator==(const TermSpan&) const = default;
};

// What one node says to another one (server/transport/peer/testimony.h).
struct Testimony {
  uint64_t cluster_id = 0, origin = 0, node_id = 0;
  std::string name;
  bool is_spare = false;
  bool has_leader = false;
  bool has_stopped = false;  // because it was shown a later history
  ConfigurationEpoch epoch;
  // In a question: the end of a log that its owner would give up. An answer repeats it if its history has these entries.
  std::optional<TermSpan> log_end;
  // Only in an answer:
  std::optional<raft::LogEnd> continued_without;  // `regent recover` removed the node that asks
  std::vector<api::Member> members;               // with only id, key and peer_urls; empty for an unknown key
  bool operator==(const Testimony&) const = default;
};

// Completes `own` as the answer to `question`. `key`: of the node that asks. `is_known`: a member or a spare has it.
Testimony AnswerQuestion(Testimony own, const KnownHistory& history, std::vector<api::Member> members,
                         const Testimony& question, const std::string& key, bool is_known);

void AppendLogEnd(std::string& out, raft::LogEnd end);
raft::LogEnd ReadLogEnd(storage::RowReader& reader);
void AppendEpoch(std::string& out, const ConfigurationEpoch& epoch);
ConfigurationEpoch ReadEpoch(storage::RowReader& reader);

// An unknown history is empty, and malformed bytes are an unknown history.
std::string EncodeKnownHistory(const KnownHistory& history);
KnownHistory DecodeKnownHistory(std::string_view bytes);

}  // namespace regent::server
