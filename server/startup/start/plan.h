// Decides what a starting node does next. A node may find its data directory empty, damaged, written by etcd, or
// halfway through a repair, and one loop (starter.h) handles all cases: Survey (survey.h) collects the StartFacts,
// NextStep chooses one step, and the loop carries out that step. Every step is safe to repeat after a crash. NextStep
// is pure, and a test tries all combinations of facts.
//
//   spare        a node without data, which forwards its clients' calls
//   member file  a small file with the node's key and the members' addresses, which survives the loss of the data
//   identity     the file in the data directory that holds the IDs of the member and its cluster
//   take-over    the conversion of etcd's data directory into Regent's
//   repair       the node replaces its damaged data from other members; no acknowledged write is lost
//   recovery     this member continues the cluster alone, after the quorum is lost; writes can be lost
#pragma once

#include <cstdint>

namespace regent::server {

// What the data directory holds.
enum class Contents : uint8_t {
  kNothing,
  kUnfinished,        // only the identity from an interrupted first start; the member has never run
  kMember,            // the complete data of a member
  kMemberWithoutLog,  // --wal-dir is wrong, or the data is being moved aside
  kDamaged,           // also data without an identity
  kEtcd,              // the data of an etcd server
  kEtcdMovedAside,    // a take-over lacks only its last step
  kUnusable,          // an interrupted restore, foreign files, an unknown format, or a failing read
};

// Whether the data directory has a request to join again, after the cluster has continued without this member
// (returning.h). kNamesOwner: the data of the member that left the request is still in place. kNamesFormerOwner: that
// data has been moved aside.
enum class Returning : uint8_t { kNo, kNamesOwner, kNamesFormerOwner };

// Whether `regent recover` has left a request. A request is recent for five minutes; an old one is dropped.
enum class RecoveryWish : uint8_t { kNone, kRecent, kOld };

// What the member file (member_file.h) says about this node.
enum class Remembered : uint8_t {
  kNothing,           // there is no member file, or the node does not use one
  kAnotherMember,     // the file is outdated: the data directory belongs to another member
  kNobodyToAsk,       // this node was alone, or the file is unreadable
  kPeers,             // the file lists members that this node can ask
  kPeersAndNewToken,  // as kPeers, but the node has no data, and --join has changed since it last ran
  kSpare,             // the node is a spare; any data is left from its time as a member
};

// What this process has learned about a repair (repair.h). kNeeded: opening the data has found damage. kPostponed: no
// repair is possible now. kAgreed: the old data may be moved aside.
enum class Repair : uint8_t { kNotAsked, kNeeded, kPostponed, kAgreed };

// How far this start has come. kLocked follows the step kLock, and kPrepared the step kPrepare. In the last two stages,
// the log is open.
enum class Stage : uint8_t { kBegun, kLocked, kPrepared, kLogIsEmpty, kLogHasEntries };

// What the other members in --initial-cluster have answered.
enum class NamedPeers : uint8_t {
  kNotAsked,
  kNoObjection,  // silent, or part of the cluster that this member would create
  kRestored,     // they run a restored cluster with the same IDs
};

// Before a recovery: whether most of the voters that this member's data lists respond again.
enum class StoredVoters : uint8_t { kNotAsked, kMostRespond, kMostAreSilent };

struct StartFacts {
  // From the disk:
  Contents contents = Contents::kNothing;
  bool has_take_over_remains = false;  // the working directory of a take-over still exists
  Returning returning = Returning::kNo;
  RecoveryWish recovery = RecoveryWish::kNone;
  Remembered remembered = Remembered::kNothing;
  // The data directory has a damage record of any kind: a file in which an earlier process has noted that the data is
  // damaged, or may be (repair.h). If the record says that the damage is certain, `contents` is kDamaged, too.
  bool is_suspect = false;
  bool has_sound_log = false;  // the log and the identity seem intact, so any damage is in the store
  // From the settings:
  bool has_token = false;        // --join
  bool expects_cluster = false;  // --initial-cluster-state=existing
  bool forces = false;           // --force-new-cluster
  // From earlier steps:
  Stage stage = Stage::kBegun;
  NamedPeers peers = NamedPeers::kNotAsked;
  StoredVoters voters = StoredVoters::kNotAsked;
  Repair repair = Repair::kNotAsked;
  bool has_tried_copy = false;  // kCopyStore has been tried since the node last asked for a new ID
  bool has_enrolled = false;    // this process has created or joined the cluster
  bool has_forced = false;      // this process has carried out --force-new-cluster or kSalvage
};

enum class StartStep : uint8_t {
  kRefuse,                 // fail, and tell the operator what is wrong
  kTakeOver,               // convert etcd's data, while holding the locks of etcd's and of the new directory
  kFinishTakeOver,         // complete an interrupted take-over, under the same two locks
  kLock,                   // lock the data directory, waiting for another process if necessary
  kMoveAside,              // move the old data aside, release the lock, and begin again
  kDiscardMemberFile,      // delete a member file that does not apply to the data
  kCopyStore,              // replace a damaged store with a copy from another member, keeping the ID
  kAskForRepair,           // ask the cluster for a new ID, in order to replace all data
  kDropSuspicion,          // no repair is possible now: delete the damage record, and run with the data
  kPrepare,                // read the directory, create a missing key, and record --self-healing for later starts
  kOpen,                   // open the log and the store
  kRemoveTakeOverRemains,  // delete the working directory of a finished take-over
  kAskPeers,               // ask the members in --initial-cluster whether they run already
  kCreate,                 // create a new cluster
  kJoinNamed,              // join the members in --initial-cluster
  kJoinWithToken,          // join with the token in --join; with a cluster file, one roll call (founding.h)
  kJoinAsSuccessor,        // join the members in the member file, which know this node's key
  kJoinEither,             // join the cluster of the new token, or else that of the member file
  kReturn,                 // join again, as the request in the data directory says (see Returning)
  kEndReturn,              // delete that request, because the new log has entries
  kAskVoters,              // before a recovery, find out how many voters respond
  kRecover,                // carry out `regent recover`
  kDropRecovery,           // delete the request of `regent recover`, because it is old or most voters respond
  kContinueAlone,          // carry out --force-new-cluster
  kSalvage,                // like kRecover or kContinueAlone, for a member that cannot start with its data
  kGiveUpData,             // mark the data of a node that has become a spare as replaced
  kServeAsSpare,           // end the start, and run as a spare
  kRun,                    // end the start, and run as a member
};

// Returns the step that the node must carry out next.
StartStep NextStep(const StartFacts& facts);

}  // namespace regent::server
