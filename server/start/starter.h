// The steps of plan.h, and what they have opened so far. Only for OpenNodeStorage.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/start/node_storage.h"
#include "server/start/survey.h"

namespace regent::server {

class Starter {
 public:
  Starter(const Settings& settings, StorageParts parts, uint64_t seed, Metrics& metrics, NodeStorage& opened)
      : settings_(settings), parts_(std::move(parts)), seed_(seed), metrics_(metrics), opened_(opened) {}

  absl::Status Run();

 private:
  absl::Status CarryOut(StartStep step);
  absl::Status RemoveFailedStart(const std::vector<std::string>& earlier_names);
  absl::Status Lock();
  absl::Status MoveAside();
  absl::Status Prepare();
  absl::Status Open(const storage::NodeFacts& owner, const std::vector<api::Member>& first_members = {});
  absl::Status Reopen();
  absl::Status AskPeers();
  absl::Status Create();
  absl::StatusOr<JoinAnswer> AskToJoinAgain() const;
  absl::Status JoinEither();
  absl::Status JoinAnew(absl::StatusOr<JoinAnswer> answer);
  absl::Status Join(absl::StatusOr<JoinAnswer> answer);
  absl::Status Join(absl::StatusOr<Enrolment> joined);
  absl::Status RefuseAnotherId(const Enrolment& joined);
  absl::Status AskVoters();
  absl::Status Recover();

  // starter_repair.cc
  absl::Status Problem() const;
  absl::Status RestoreKey();
  absl::StatusOr<std::optional<JoinAnswer>> AskCluster(const std::string& why);
  absl::Status CopyStore();
  absl::Status AdoptCopy(const storage::SnapshotFacts& copy);
  absl::Status AskForRepair();
  absl::Status Remember(MemberFile file, const JoinAnswer& answer);
  absl::Status JoinAsSuccessor();
  absl::Status Postpone(const std::string& why);
  absl::Status RememberSpare(const JoinAnswer& answer);
  absl::Status GiveUpData();
  void CloseData();

  uint64_t incarnation() const;
  int64_t unix_seconds() const { return static_cast<int64_t>(parts_.unix_seconds()); }

  const Settings& settings_;
  const StorageParts parts_;
  const uint64_t seed_;
  Metrics& metrics_;
  NodeStorage& opened_;
  storage::Files& files_ = *parts_.files;
  const std::string data_dir_ = DataDirectory(settings_);
  Surveyed found_;
  StartFacts facts_;
  uint64_t copies_ = 0;        // attempts; each one is another process to the other members
  bool was_answered_ = false;  // by the cluster of the member file
  absl::Status damage_;        // that opening the log or the store has found
};

}  // namespace regent::server
