// What the leader has seen of the source, and the one evaluation of it. Every step of a move follows that evaluation, and the dry
// run, the status and the alerts show it. What the survey could not find out counts as bad. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/features/move/move_steps.h"
#include "server/features/move/source_wire.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// Names of findings on which other parts act.
inline constexpr char kUnreachableSource[] = "unreachable";
inline constexpr char kRefusingSource[] = "refuses";
inline constexpr char kExpiredCertificate[] = "expired";
inline constexpr char kSilentUrl[] = "silent";

inline constexpr char kSourceHasAlarm[] = "etcd has an alarm: see etcdctl alarm list, and remove its cause first";

// What answers at one URL. Of kine, only the first three fields are known.
struct SurveyedUrl {
  std::string url;
  std::string error;          // empty: it has answered
  bool is_listening = false;  // tried only if no URL answers, and not on the way back
  SourceStatus status;
  std::vector<api::Member> members;
  bool takes_writes = false;  // tried only while it should be fenced
};
inline bool Answers(const SurveyedUrl& url) { return url.error.empty(); }

// The member on which the next step acts. The fields were read in this order.
struct SurveyedMember {
  std::string url;
  std::vector<api::AlarmMember> alarms;
  bool takes_writes = false;  // tried only while it should be fenced
  // Leases and users are left out where no step needs them.
  StoreContents contents;
};

struct DirectLease {
  int64_t id = 0;
  std::vector<std::string> keys;  // a few
};

struct SourceSurvey {
  int64_t source_digest = 0;    // as MoveEvidence::judged_source
  int64_t copied_revision = 0;  // of the store, before the source was asked
  std::vector<SurveyedUrl> urls;
  std::optional<SurveyedMember> member;
  std::string error;  // why there is no member
  int64_t lag_ms = 0;
  bool has_users = false;
  int64_t certificate_ends = 0;  // the stored one; Unix seconds, or 0
  std::vector<DirectLease> direct_leases;
  // What earlier surveys have shown:
  uint32_t lifted_fence = 0;            // no fence up to this one was left
  bool was_unfenced = false;            // in this state
  std::set<std::string> restored_urls;  // that have shown the fence of this way back
  std::set<std::string> full_urls;      // that would refuse a put for their quota
};

struct SourceEvaluation {
  std::vector<storage::SourceFinding> findings;
  std::optional<SourceFacts> facts;  // for NextMoveStep; `is_unanimous` is not known here
};

// `now`: Unix seconds. `reports_renewals`: all members do.
SourceEvaluation EvaluateSource(const SourceSurvey& survey, const storage::MoveRecord& record, int64_t now,
                                bool reports_renewals = true, const MoveMutants& mutants = {});

// The URLs that answer show distinct members of one list.
bool IsOneCluster(const std::vector<SurveyedUrl>& urls);

// The numbers of this move's fences among the source's alarms.
std::set<uint32_t> FencesIn(const std::vector<api::AlarmMember>& alarms, const storage::MoveRecord& record);

// A quota for etcd that leaves room beside this much data.
int64_t QuotaFor(int64_t bytes);

}  // namespace regent::server
