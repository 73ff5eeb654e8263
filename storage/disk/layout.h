// The names of all files and directories in a node's data directory. Many parts of the program create, inspect or clean
// up these files, so the names are defined here once, and no other source file spells them.
//
//   <data-dir>/member/lock               locked while the process runs
//   <data-dir>/member/identity           the member that owns the directory (data_folder.h)
//   <data-dir>/member/wal/               the log, unless --wal-dir names another directory
//   <data-dir>/member/snap/              snapshots that are being sent or received
//   <data-dir>/member/store-<number>/    the store; the number is its generation
//   <data-dir>/member/store-current      names the current store
//   <data-dir>/member/reserve*           disk space reserved for the case that the disk is full
//   <data-dir>/member/recover            `regent recover` was run: the next start carries it out and removes the file
//   <data-dir>/member/removed            the last process ended because the cluster has removed the member
//   <data-dir>/member/applied            what each member is known to have applied (applied_file.h)
//   <data-dir>/member/forwarded          clients may have seen more than the log has (server/app/clients_ahead.h)
//   <data-dir>/member/damage             the damage that an earlier process found (server/startup/start/repair.h)
//   <data-dir>/member/archive/           backup objects that wait for their upload (server/features/archive/spool.h)
//   <data-dir>/member/backup-disk        identifies the disk of --backup-dir (server/features/backup/directory_backups.cc)
//   <data-dir>/member-<id>/              data of a member that will never run again; <wal-dir> has one, too
//   <data-dir>/mode                      whether the node runs with --self-healing (stored_mode.h)
//   <data-dir>/membership-1, -2          two copies of the member file, with which a node rejoins after losing its data
//                                        (server/startup/start/member_file.h)
//   <data-dir>/return                    the node joins its cluster again (server/startup/start/returning.h)
//   <data-dir>/api-servers               a cache for the proxy (server/features/kubernetes/proxy_targets.h)
//   <data-dir>/fixtures/                 generated keys, in folders of server/base/net/self_certificate.h
//   <data-dir>/client/client.sock        for clients on this machine
//   <data-dir>/control.sock              for operators' commands
//   <data-dir>/restoring/, taking-over/  a data directory that is being built (server/startup/restore/new_node.h)
//   <data-dir>/verifying/                a restored store that waits to replace the data (server/cli/setup/setup_restore.h)
//   <data-dir>/etcd-before-regent/       etcd's files, after Regent has taken over etcd's data directory
//
// etcd_guard.h explains the names that make etcd refuse the directory: kProxy, kNoteForEtcd and kEtcdStore.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace regent::layout {

// In <data-dir>:
inline constexpr char kMember[] = "member";
inline constexpr std::string_view kAsidePrefix = "member-";
inline constexpr char kMode[] = "mode";
inline constexpr const char* kMemberFiles[] = {"membership-1", "membership-2"};
inline constexpr char kReturn[] = "return";
inline constexpr char kApiServers[] = "api-servers";
inline constexpr char kFixtures[] = "fixtures";
inline constexpr char kClient[] = "client";
inline constexpr char kControlSocket[] = "control.sock";
inline constexpr char kRestoring[] = "restoring";
inline constexpr char kVerifying[] = "verifying";
inline constexpr char kTakingOver[] = "taking-over";
inline constexpr char kEtcdAside[] = "etcd-before-regent";
inline constexpr char kProxy[] = "proxy";
inline constexpr char kNoteForEtcd[] = "this-data-belongs-to-regent-start-regent-not-etcd";
inline constexpr char kLostAndFound[] = "lost+found";  // at the root of every ext4 file system
inline constexpr char kLogPlace[] = "wal-dir";         // holds the log's path while the directory is being built

// In member/:
inline constexpr char kLock[] = "lock";
inline constexpr char kIdentity[] = "identity";
inline constexpr char kLog[] = "wal";
inline constexpr char kSnapshots[] = "snap";
inline constexpr std::string_view kStorePrefix = "store-";
inline constexpr char kStorePointer[] = "store-current";
inline constexpr char kReserve[] = "reserve";
inline constexpr char kReserveForStartSuffix[] = "-start";
inline constexpr char kRecovery[] = "recover";
inline constexpr char kApplied[] = "applied";
inline constexpr char kForwarded[] = "forwarded";
inline constexpr char kDamage[] = "damage";
inline constexpr char kRemoval[] = "removed";
inline constexpr char kArchive[] = "archive";
inline constexpr char kBackupDisk[] = "backup-disk";

// In member/snap/:
inline constexpr char kEtcdStore[] = "db";
inline constexpr char kReceiving[] = "receiving";
inline constexpr char kReceived[] = "received";
inline constexpr std::string_view kOutgoingPrefix = "outgoing-";

// In the directory of the log:
inline constexpr std::string_view kSegmentSuffix = ".seg";
inline constexpr std::string_view kFormerSegmentSuffix =
    ".log";                                                     // before directory format 3 (storage/log/log_folder.h)
inline constexpr std::string_view kDamagedSuffix = ".damaged";  // storage/log/log_restart.h
inline constexpr std::string_view kSparePrefix = "spare-";      // old segments that wait for reuse
inline constexpr const char* kHardStates[] = {"term-and-vote-1", "term-and-vote-2"};
inline constexpr std::string_view kEtcdLogSuffix = ".wal";

// The suffix of the temporary file through which a small file is replaced atomically.
inline constexpr std::string_view kReplacementSuffix = ".new";

inline std::string In(const std::string& folder, std::string_view name) { return folder + "/" + std::string(name); }

inline std::string MemberFolder(const std::string& data_dir) { return In(data_dir, kMember); }
inline std::string DefaultLogFolder(const std::string& data_dir) { return In(MemberFolder(data_dir), kLog); }
inline std::string SnapshotFolder(const std::string& data_dir) { return In(MemberFolder(data_dir), kSnapshots); }
inline std::string EtcdStore(const std::string& data_dir) { return In(SnapshotFolder(data_dir), kEtcdStore); }
inline std::string PeerCertificateFolder(const std::string& data_dir) { return In(In(data_dir, kFixtures), "peer"); }
inline std::string ClientCertificateFolder(const std::string& data_dir) {
  return In(In(data_dir, kFixtures), "client");
}
inline std::string ClientSocket(const std::string& data_dir) { return In(In(data_dir, kClient), "client.sock"); }

// Whether `name` is a directory member-<id>, with the data of a member that will never run again.
inline bool IsMovedAside(std::string_view name) { return name.starts_with(kAsidePrefix); }
inline bool IsSegment(std::string_view name) {
  return name.ends_with(kSegmentSuffix) || name.ends_with(kFormerSegmentSuffix);
}
inline bool IsNoteForEtcd(std::string_view name) { return name.starts_with(kNoteForEtcd); }
// Whether this name in --wal-dir belongs to the present log, and moves aside with it.
inline bool IsPartOfLog(std::string_view name) {
  return name != kLock && name != kLostAndFound && !IsNoteForEtcd(name) && !IsMovedAside(name);
}

// Whether this name is to be expected in a <data-dir> that has no member yet.
inline bool BelongsInDataFolder(std::string_view name) {
  for (const char* own : {kMember, kMode, kMemberFiles[0], kMemberFiles[1], kReturn, kFixtures, kClient, kControlSocket,
                          kApiServers, kVerifying, kProxy, kLostAndFound}) {
    if (name == own) return true;
  }
  return IsNoteForEtcd(name) || IsMovedAside(name);
}

// Whether Regent creates this name in member/.
inline bool BelongsInMemberFolder(std::string_view name) {
  if (name.ends_with(kReplacementSuffix)) name.remove_suffix(kReplacementSuffix.size());
  for (const char* own : {kLock, kIdentity, kLog, kSnapshots, kReserve, kRecovery, kApplied, kForwarded, kDamage,
                          kRemoval, kArchive, kBackupDisk}) {
    if (name == own) return true;
  }
  return name == std::string(kReserve) + kReserveForStartSuffix || name.starts_with(kStorePrefix);
}

}  // namespace regent::layout
