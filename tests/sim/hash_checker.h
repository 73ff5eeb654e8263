// Asks members for the hash of their data at a revision, and compares it with the hash from a replay of the log, which
// never purges. The members also compare their data themselves (server/healing/repair/data_comparison.h). All have the same, so an
// alarm CORRUPT is false.
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "server/app/node.h"
#include "tests/sim/truth.h"

namespace regent::sim {

class HashChecker {
 public:
  // `asks`: false if only the members themselves look for differences.
  HashChecker(const Truth& truth, Verdict& verdict, uint64_t& checked, bool asks)
      : truth_(truth), verdict_(verdict), checked_(checked), asks_(asks) {}

  void Ask(server::Node& node) {
    for (const api::AlarmMember& alarm : truth_.replay().Alarms()) {
      if (alarm.alarm != api::AlarmType::kCorrupt) continue;
      verdict_.Broken(absl::StrCat("the members raise the alarm CORRUPT for m", alarm.member_id));
    }
    if (!asks_) return;
    node.HashKv(0, [this](const absl::StatusOr<api::HashKvResult>& said) {
      if (said.ok()) Check(*said);
    });
  }

 private:
  void Check(const api::HashKvResult& said) {
    const std::atomic<bool> stop{false};
    const absl::StatusOr<api::HashKvResult> replayed = truth_.replay().view()->HashKv(said.hash_revision, stop);
    if (!replayed.ok() || replayed->compact_revision != said.compact_revision) return;  // compacted in the meantime
    ++checked_;
    if (replayed->hash == said.hash) return;
    verdict_.Broken(absl::StrCat("a member's data at revision ", said.hash_revision, " has the hash ", said.hash,
                                 ", but a replay of the log has ", replayed->hash));
  }

  const Truth& truth_;
  Verdict& verdict_;
  uint64_t& checked_;
  const bool asks_;
};

}  // namespace regent::sim
