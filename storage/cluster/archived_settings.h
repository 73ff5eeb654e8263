// Chooses the settings (cluster_settings.h) that survive a restore. The archive stores them together with the users, and
// a restore from a directory backup takes the same ones from the backup's rows.
//
// They are text/NAME, voters, standbys, event-guard, and the archive's settings except its proxy. The other settings
// hold a secret, describe nodes or a network that the restored cluster may not have, or follow the flags of its nodes, as
// healing and expect-backups do. From command format 19 on, two further text settings are derived:
//
//   text/expect-witness   the place of the running witness, without its credentials
//   text/members          a line for each member: its peer URLs with commas between them, a space, and its name. With
//                         it, a restore can find former members that still run. Lines beyond 4 KiB are left out
//
// The state machine stores the checksum of the result, so these rules are a part of the command format.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "storage/cluster/cluster_settings.h"
#include "storage/engine/engine.h"

namespace regent::storage {

inline constexpr char kMembersSetting[] = "text/members";

bool IsArchivedSetting(std::string_view name);

// The settings that a cluster with these `rows` and `members` archives in this command format. There are none below
// kTextSettingsFormat, so that older versions can restore the archive.
SettingMap ArchivedSettings(SettingMap rows, const std::vector<api::Member>& members, uint8_t format);
// The same for the rows of a store. A malformed row ends the process.
SettingMap ReadArchivedSettings(const Rows& rows, uint8_t format);

// The members in text/members, with only their names and peer URLs.
std::vector<api::Member> ArchivedMembers(const SettingMap& archived);

// 0 if there are no settings.
uint32_t ChecksumOfSettings(const SettingMap& rows);

}  // namespace regent::storage
