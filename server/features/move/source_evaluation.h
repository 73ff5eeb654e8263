// Before each step of a live move (an online migration from a running etcd or kine, the *source*), the leader must know
// whether the source is in a safe condition. The leader gathers its observations in a *survey* (source_surveyor.h).
// This file evaluates a survey into *findings*: notes, warnings, and obstacles that block the next step. The steps of
// the move, the dry run, the status and the alerts all use this one evaluation, so they agree. Anything that the survey
// could not find out counts as bad.
//
// A *fence* is the numbered alarm with which Regent stops etcd's writes at the switch. On the *way back*, the operator
// restores etcd from a snapshot of Regent that contains a fence.
//
// All functions are pure.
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

// The names of the findings on which other code acts.
inline constexpr char kUnreachableSource[] = "unreachable";  // the leader cannot ask the source
inline constexpr char kRefusingSource[] = "refuses";         // the source accepts connections, but not Regent's calls
inline constexpr char kExpiredCertificate[] = "expired";     // the stored certificate for the source has expired
inline constexpr char kSilentUrl[] = "silent";               // one URL does not answer

// The message for an alarm on etcd that is not a fence.
inline constexpr char kSourceHasAlarm[] = "etcd has an alarm: see etcdctl alarm list, and remove its cause first";

// What the survey has seen at one URL of the source. For kine, only the first three fields are set.
struct SurveyedUrl {
  std::string url;
  std::string error;          // empty: the URL has answered
  bool is_listening = false;  // it accepts connections. Tested only if no URL answers, and not on the way back
  SourceStatus status;
  std::vector<api::Member> members;
  bool takes_writes = false;  // a test write was not refused. Tested only while etcd should be fenced
};
inline bool Answers(const SurveyedUrl& url) { return url.error.empty(); }

// The member of the source on which the next step acts. The fields were read in this order.
struct SurveyedMember {
  std::string url;
  std::vector<api::AlarmMember> alarms;
  bool takes_writes = false;  // a test write was not refused. Tested only while etcd should be fenced
  // The member's revision, and digests of its leases and users. The digests are left out where no step needs them.
  StoreContents contents;
};

// A lease that a client renews directly on etcd, bypassing Regent.
struct DirectLease {
  int64_t id = 0;
  std::vector<std::string> keys;  // a few of the lease's keys
};

struct SourceSurvey {
  int64_t source_digest = 0;    // a hash of the source's URLs and certificates; 0: they have just been replaced
  int64_t copied_revision = 0;  // the local store's revision before the source was asked
  std::vector<SurveyedUrl> urls;
  std::optional<SurveyedMember> member;
  std::string error;             // why there is no member
  int64_t lag_ms = 0;            // how far the local copy is behind the source
  bool has_users = false;        // authentication is enabled
  int64_t certificate_ends = 0;  // when the stored certificates expire, in Unix seconds; 0: there are none
  std::vector<DirectLease> direct_leases;
  // What earlier surveys have shown:
  uint32_t lifted_fence = 0;            // no fence up to this number was left on the source
  bool was_unfenced = false;            // in the move's current state, etcd took writes although it should be fenced
  std::set<std::string> restored_urls;  // the URLs that have shown the fence of this way back
  std::set<std::string> full_urls;      // the URLs that would refuse a put because of their quota
};

struct SourceEvaluation {
  std::vector<storage::SourceFinding> findings;
  std::optional<SourceFacts> facts;  // for NextMoveStep, without `is_unanimous`; nullopt: no member has answered
};

// Returns the findings of `survey` for the move in `record`, and the facts from which the next step is chosen. `now`:
// Unix seconds.
SourceEvaluation EvaluateSource(const SourceSurvey& survey, const storage::MoveRecord& record, int64_t now,
                                const MoveMutants& mutants = {});

// Whether the URLs that answer lead to distinct members, which agree on the cluster ID and on the voters.
bool IsOneCluster(const std::vector<SurveyedUrl>& urls);

// The numbers of this move's fences among the source's alarms.
std::set<uint32_t> FencesIn(const std::vector<api::AlarmMember>& alarms, const storage::MoveRecord& record);

// The quota to recommend for an etcd that must hold `bytes` of data: about twice as much.
int64_t QuotaFor(int64_t bytes);

}  // namespace regent::server
