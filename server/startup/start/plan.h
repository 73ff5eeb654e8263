// How a node starts. The start is a loop (starter.h): Survey finds the facts, NextStep chooses one step, and the step
// is carried out. Every step is safe to repeat after a crash. NextStep is pure, and a test tries all combinations of facts.
#pragma once

#include <cstdint>

namespace regent::server {

// What the data directory holds.
enum class Contents : uint8_t {
  kNothing,
  kUnfinished,  // the identity of a first start that was interrupted; the member has never run
  kMember,
  kMemberWithoutLog,  // --wal-dir is wrong, or the data is being moved aside
  kDamaged,           // also data without an identity
  kEtcd,
  kEtcdMovedAside,  // a take-over lacks only its last step
  kUnusable,        // an interrupted restore, foreign files, an unknown format, or a failing read
};

// The request to join the cluster again (returning.h).
enum class Returning : uint8_t { kNo, kNamesOwner, kNamesFormerOwner };

// The request of `regent recover`.
enum class RecoveryWish : uint8_t { kNone, kRecent, kOld };

// member_file.h.
enum class Remembered : uint8_t {
  kNothing,
  kAnotherMember,  // the data has replaced that member
  kNobodyToAsk,    // this node was alone, or the file is unreadable
  kPeers,
  kPeersAndNewToken,  // the node has no data, and --join has changed since it ran as a member or a spare
  kSpare,             // any data is that of its time as a member
};

// What this process has learned about a repair (repair.h).
enum class Repair : uint8_t { kNotAsked, kNeeded, kPostponed, kAgreed };

// How far this process has come.
enum class Stage : uint8_t { kBegun, kLocked, kPrepared, kLogIsEmpty, kLogHasEntries };

// The other members in --initial-cluster.
enum class NamedPeers : uint8_t {
  kNotAsked,
  kNoObjection,  // silent, or part of the cluster that this member would create
  kRestored,     // they run a restored cluster with the same IDs
};

enum class StoredVoters : uint8_t { kNotAsked, kMostRespond, kMostAreSilent };

struct StartFacts {
  // From the disk:
  Contents contents = Contents::kNothing;
  bool has_take_over_remains = false;
  Returning returning = Returning::kNo;
  RecoveryWish recovery = RecoveryWish::kNone;
  Remembered remembered = Remembered::kNothing;
  bool is_suspect = false;     // DamageRecord::Kind::kSuspect
  bool has_sound_log = false;  // nothing speaks against the log and the identity, so any damage is in the store
  // From the settings:
  bool has_token = false;        // --join
  bool expects_cluster = false;  // --initial-cluster-state=existing
  bool forces = false;           // --force-new-cluster
  // From earlier steps:
  Stage stage = Stage::kBegun;
  NamedPeers peers = NamedPeers::kNotAsked;
  StoredVoters voters = StoredVoters::kNotAsked;
  Repair repair = Repair::kNotAsked;
  bool has_tried_copy = false;  // since it last asked for a new ID
  bool has_enrolled = false;    // it has created or joined the cluster
  bool has_forced = false;
};

enum class StartStep : uint8_t {
  kRefuse,
  kTakeOver,  // this step and the next one hold etcd's lock and that of the new directory
  kFinishTakeOver,
  kLock,
  kMoveAside,  // gives up the lock
  kDiscardMemberFile,
  kCopyStore,
  kAskForRepair,
  kDropSuspicion,
  kPrepare,  // the key, the mode and the control socket
  kOpen,     // log and store
  kRemoveTakeOverRemains,
  kAskPeers,
  kCreate,
  kJoinNamed,  // the members in --initial-cluster
  kJoinWithToken,
  kJoinAsSuccessor,
  kJoinEither,  // the cluster of the new token, or else that of the member file
  kReturn,
  kEndReturn,
  kAskVoters,
  kRecover,
  kDropRecovery,
  kContinueAlone,
  kSalvage,  // either order, for a member that cannot start with its data
  kGiveUpData,
  kServeAsSpare,  // ends the start, like the next one
  kRun,
};

StartStep NextStep(const StartFacts& facts);

}  // namespace regent::server
