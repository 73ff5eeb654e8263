// The version numbers and magic strings of all formats on disk and between members, in one place. Old data must stay
// readable after an upgrade, and members of different versions must work together during a rolling upgrade. The
// comments name the header that specifies each format.
//
// A format is frozen once it is on main. A new command, row, message between members or field of a file gets a new
// number here, and a directory in tests/formats. Every later version reads all earlier numbers. docs/architecture.md
// defines the features that are named below.
#pragma once

#include <cstdint>
#include <string_view>

namespace regent::storage {

// The data directory (data_folder.h). 2: the identity file has an *origin*, a digest of the data from which the cluster
// was restored.
// 3: the log's segments end in ".seg", and the origin is optional. Each start gives a directory the newest format.
inline constexpr std::string_view kFormerFolderFormats[] = {"1", "2"};
inline constexpr std::string_view kFolderFormat = "3";

inline constexpr char kMemberFileFormat[] = "regent member 1";  // server/startup/start/member_file.h
inline constexpr char kSpareFileFormat[] = "regent member 2";   // the member file of a node without data
inline constexpr std::string_view kAppliedMagic = "Apl1";       // applied_file.h

inline constexpr uint32_t kLogFormatVersion = 1;         // storage/log/log_format.h
inline constexpr std::string_view kReachMagic = "Rch1";  // storage/log/log_reach.h
inline constexpr uint32_t kHardStateFormat = 1;          // storage/log/log_hard_state.h
inline constexpr uint8_t kRowFormat = 1;                 // storage/engine/keys.h

// The *command format* is the version of a cluster: of the commands in Raft's log (storage/state/command.h), and of the
// rows and messages that go with them. Each release adds at most one number. The running program knows two of them, its
// own and that of the previous release (server/core/replica/command_format.h). The older numbers remain in stored logs
// and rows, so only their readers use them. A *note* is a message between members outside Raft, and a *report* is the
// note with a member's health. Each number has added:
// 2: settings, keys, tokens, voters and recoveries.
// 3: the rows of storage/cluster/healing_records.h, and the notes that repairs need.
// 4: the callers of commands, the rows of storage/state/auth_rows.h, and downgrades.
// 5: spares (nodes without data), the number of standbys (members without a vote), and reports with a node's capacity.
// 6: the state machine limits the work of a transaction (storage/mvcc/txn_work.h); the settings about backups;
//    history summaries and histories.
// 7: the commands, rows and settings of the archive (the continuous backup).
// 8: the commands and rows of a live move (an online migration from another server, the source).
// 9: a live move from kine; the setting that refuses Kubernetes events; reports with the progress of copies.
// 10: the findings of the periodic inspection of the source in a live move, and reports with renewed leases.
// 11: the note in which a voter offers to lead, because it reaches the archive.
// 12: the idempotency keys (names) of forwarded writes, and the fence that keeps a delayed write from taking effect.
// 13: reports with a member's progress; the checkpoints of leases.
// 14: the witness (a bucket that breaks the tie between two voters): its setting, its notes and reports, and
//     configurations with a pact, the number that identifies one tie-break.
// 15: the fingerprints of terms (checksums that reveal a split brain), in the store and in reports.
// 16: every member can read a data directory of format 3.
// 17: every member can read the witness's check-ins of format 2.
// 18: text settings, such as the cluster's name (storage/cluster/cluster_settings.h); settings in the archive.
// 19: after a loss of writes, the revision follows the clock (storage/mvcc/clock_revision.h); the archived settings
//     name the members and the witness; notes in protobuf (api/contract/proto/peer.proto).
inline constexpr uint8_t kRepairsFormat = 3;
inline constexpr uint8_t kAuthFormat = 4;
inline constexpr uint8_t kSparesFormat = 5;
inline constexpr uint8_t kWorkLimitFormat = 6;
inline constexpr uint8_t kBackupsFormat = 6;
inline constexpr uint8_t kArchiveFormat = 7;
inline constexpr uint8_t kMoveFormat = 8;
inline constexpr uint8_t kKineFormat = 9;
inline constexpr uint8_t kEventGuardFormat = 9;
inline constexpr uint8_t kFindingsFormat = 10;
inline constexpr uint8_t kNamedWritesFormat = 12;
inline constexpr uint8_t kLeaseCheckpointsFormat = 13;
inline constexpr uint8_t kWitnessFormat = 14;
inline constexpr uint8_t kFingerprintsFormat = 15;
inline constexpr uint8_t kTextSettingsFormat = 18;
inline constexpr uint8_t kSafeRestoresFormat = 19;
inline constexpr uint8_t kCommandFormatNewest = 19;

// The previous release. This program works beside it, and a cluster can go back to it.
inline constexpr uint8_t kPreviousFormat = 18;
inline constexpr std::string_view kPreviousVersion = "0.4.0";
// The highest format of a new store, which has it if users were imported. Otherwise, a new store has format 1.
inline constexpr uint8_t kNewStoreFormatMax = kAuthFormat;

inline constexpr std::string_view kBackupFormat = "format 1\n";  // storage/backup/backup_folder.h

inline constexpr std::string_view kArchiveMagic = "RGA1";  // storage/archive/: seal.h, names.h and records.h
inline constexpr std::string_view kSiteFileFormat = "regent archive 1";     // server/base/bucket/site_file.h
inline constexpr std::string_view kClusterFileFormat = "regent cluster 1";  // server/startup/start/cluster_file.h

// The witness: its record in the store, and its objects in the bucket. A check-in notes the newest entry that a member
// knows to be applied, and a bid is a member's attempt to win a tie-break.
inline constexpr uint8_t kWitnessRecordFormat = 1;                                 // storage/cluster/witness_record.h
inline constexpr std::string_view kCheckInFormat = "regent check-in 1\n";          // server/healing/witness/objects.h
inline constexpr std::string_view kNumberedCheckInFormat = "regent check-in 2\n";  // likewise; its name changes
inline constexpr std::string_view kBidFormat = "regent bid 1\n";                   // server/healing/witness/objects.h

// The status report that a site writes for `regent fleet` (server/features/fleet/site_report.h).
inline constexpr std::string_view kSiteReportFormat = "regent site report 1\n";

// The protocol between members (server/transport/peer/hello.h).
inline constexpr uint16_t kPeerVersionMin = 2;
inline constexpr uint16_t kPeerVersionMax = 2;

}  // namespace regent::storage
