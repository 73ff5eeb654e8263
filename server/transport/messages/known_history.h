// The data that nodes exchange to detect a split brain. A *history* is the sequence of a cluster's committed entries. A
// second history can arise when former voters return from old disk images, or when an operator runs `regent recover`,
// which lets one member continue without the others. server/healing/history/other_histories.h acts on this data.
//
// A *spare* is a node without data. A node's *key* identifies its public key. All functions are pure. A KnownHistory is
// encoded as follows; later versions may append fields, which earlier versions skip.
//
//   history := epoch count:v (id:v term:v index:v)* count:v key:t*    v: varint; t: its length as a varint, then bytes
//   epoch   := term:v index:v voters:v recovered_in:v left_behind:v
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

// An *epoch* says how far a history has got, by its last change of the members. Nodes compare their epochs to notice
// that the cluster has continued with other voters. An epoch consists of committed facts, so it never goes back within
// one history.
struct ConfigurationEpoch {
  raft::LogEnd entry;        // the last applied configuration entry; zero: unknown
  uint64_t voters = 0;       // a digest of that entry's voters, and of the ID of their tie-break (its `pact`)
  raft::Term recovered_in;   // the term of the entry from which the last `regent recover` continued; zero: none
  uint64_t left_behind = 0;  // a digest of KnownHistory::left_behind, which differs for each recovery
  bool operator==(const ConfigurationEpoch&) const = default;
};

// Whether `shown`, the epoch of another node, is later than `own` and has other voters. Only other voters can form a
// second quorum. The result is no proof of a split brain: it is also true for a member that lags, until that member has
// caught up. False if `own` is unknown.
bool IsBehind(const ConfigurationEpoch& own, const ConfigurationEpoch& shown);

// What a node knows about its own history. A member reads this from its store. A spare receives it from a member, and
// keeps it on disk in its member file.
struct KnownHistory {
  ConfigurationEpoch epoch;
  // The IDs of the members that `regent recover` removed, each with the entry from which the cluster continued.
  std::map<uint64_t, raft::LogEnd> left_behind;
  std::vector<std::string> returning;  // the keys of the nodes that may still join without a token
  bool operator==(const KnownHistory&) const = default;
};

// Builds the history from a store's data. `configuration` is the last applied configuration entry; without one, the
// history is unknown. `admissions` are the permissions to join, which provide `returning`.
KnownHistory MakeKnownHistory(const std::optional<raft::Entry>& configuration,
                              std::map<uint64_t, raft::LogEnd> left_behind,
                              const std::vector<api::Admission>& admissions);

// The entries of one term in a log.
struct TermSpan {
  raft::Term term;
  raft::Index first, last;
  bool operator==(const TermSpan&) const = default;
};

// A node's statement of who it is and which history it has. One node sends its history summary as a question, and the other
// node answers with its own (server/transport/peer/history_summary.h).
struct HistorySummary {
  uint64_t cluster_id = 0, origin = 0, node_id = 0;  // `origin`: a digest of the data that was restored, if any
  std::string name;
  bool is_spare = false;
  bool has_leader = false;
  bool has_stopped = false;  // the node no longer takes part in Raft, because it has learned of a later history
  ConfigurationEpoch epoch;
  // In a question: the last entries of the asking node's log. The answer repeats the value if the answering node's
  // history has these entries. The asking node can then give up its data and join again without losing a write.
  std::optional<TermSpan> log_end;
  // Only in an answer:
  std::optional<raft::LogEnd> continued_without;  // `regent recover` removed the asking node at this entry
  std::vector<api::Member> members;               // only id, key and peer_urls; empty if the asking key is unknown
  bool operator==(const HistorySummary&) const = default;
};

// Completes `own`, this node's history summary, as the answer to `question`. `key` is the key of the asking node, and
// `is_known` says that a member or a spare has that key. A node with another cluster ID or origin gets `own` unchanged.
HistorySummary AnswerQuestion(HistorySummary own, const KnownHistory& history, std::vector<api::Member> members,
                              const HistorySummary& question, const std::string& key, bool is_known);

void AppendLogEnd(std::string& out, raft::LogEnd end);
raft::LogEnd ReadLogEnd(storage::RowReader& reader);
void AppendEpoch(std::string& out, const ConfigurationEpoch& epoch);
ConfigurationEpoch ReadEpoch(storage::RowReader& reader);

// An unknown history (the default value) is encoded as an empty string. Malformed bytes decode to an unknown history.
std::string EncodeKnownHistory(const KnownHistory& history);
KnownHistory DecodeKnownHistory(std::string_view bytes);

}  // namespace regent::server
