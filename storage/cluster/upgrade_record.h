// Stores how far the *rollback period* of an upgrade has come, and what the operator has chosen. During that period,
// the cluster keeps the command format of the previous release (server/core/replica/upgrade_rules.h).
//
// Members of the previous release must store these facts too, and then ignore them. They refuse settings that they do
// not know. So each fact has the form of a join token that is used up (admissions.h), which every release from command
// format 2 on stores, and neither accepts nor lists. No secret has these hashes. A revocation only marks the rows, and
// `expires` is so far in the future that no release deletes them. A restore drops them, like all tokens.
//
//   hash, filled up with "."    expires, in bits
//   "regent upgrade choice"     01 format:8 0:22 kind:32           written by an operator's command
//   "regent upgrade progress"   01 format:8 seconds:22 term:32     written by the leader
//
// The rows are separate so that the leader cannot overwrite a choice that it has not applied yet.
//
// Example: 600 seconds towards format 18, saved in term 7, is `expires` 0x4480025800000007.
//
// All functions are pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "api/contract/requests.h"

namespace regent::storage {

// The value of `regent set upgrade=`.
struct UpgradeChoice {
  // The store has these numbers.
  enum class Kind : uint8_t { kWait = 0, kHold = 1, kFinish = 2 };
  Kind kind = Kind::kWait;
  uint8_t format = 0;  // kFinish applies up to this command format, so that the next upgrade waits again

  // The choice for an upgrade to the command format `next`.
  Kind AppliedTo(uint8_t next) const { return kind == Kind::kFinish && format < next ? Kind::kWait : kind; }
  bool operator==(const UpgradeChoice&) const = default;
};

struct UpgradeProgress {
  uint8_t format = 0;              // the command format that all nodes can read; 0: the period has not begun
  std::chrono::seconds waited{0};  // for how long leaders have seen that; less than 48 days
  uint32_t term = 0;               // the low bits of the Raft term in which the leader has saved this
  bool operator==(const UpgradeProgress&) const = default;
};

struct UpgradeRecord {
  UpgradeChoice choice;
  UpgradeProgress progress;
};

// A part that was never stored has its default value.
UpgradeRecord UpgradeIn(const std::vector<api::Admission>& admissions);

// The commands that store the parts. `unix_seconds` is the result of TimeThatMakesRoom (admissions.h).
api::TokenCreateRequest CommandToStore(const UpgradeChoice& choice, int64_t unix_seconds);
api::TokenCreateRequest CommandToStore(const UpgradeProgress& progress, int64_t unix_seconds);

}  // namespace regent::storage
