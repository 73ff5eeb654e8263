// The part of describe.h about full disks and alarms.
#include "absl/strings/str_cat.h"
#include "api/contract/request_text.h"
#include "server/admin/describe.h"

namespace regent::server {
namespace {

std::string ExplainAlarm(const ClusterStatus& status, const api::AlarmMember& alarm) {
  const bool is_of_all = alarm.member_id == 0;
  const std::string name = is_of_all ? "the cluster" : NameOf(status, alarm.member_id);
  if (alarm.alarm == api::AlarmType::kCorrupt) {
    if (!is_of_all) return name + " has different data, so all writes fail. Replace " + name;
    return "the members have different data, so all writes fail. Find out which member is wrong and replace it";
  }
  const MemberStatus* const full = FindStoppingDisk(status);
  return (full != nullptr ? FullDiskText(status, *full) : name + " has no space") +
         ", so writes that add data fail. Free " + (full != nullptr && full->lacks_inodes ? "inodes" : "space");
}

}  // namespace

const MemberStatus* FindStoppingDisk(const ClusterStatus& status) {
  const MemberStatus* full = nullptr;
  size_t able = 0, responding = 0;
  const std::vector<const MemberStatus*> voters = Voters(status);
  for (const MemberStatus* voter : voters) {
    const bool is_full = voter->state == MemberState::kDiskFull;
    if (is_full && (full == nullptr || voter->id == status.member_id)) full = voter;
    able += IsAble(*voter) ? 1 : 0;
    responding += IsAble(*voter) || is_full ? 1 : 0;
  }
  return able <= voters.size() / 2 && responding > voters.size() / 2 ? full : nullptr;
}

std::string FullDiskText(const ClusterStatus& status, const MemberStatus& member) {
  return "the disk of " + NameOf(status, member.id) + (member.lacks_inodes ? " has no free inodes" : " is full");
}

std::string SpaceAdvice(const ClusterStatus& status, const MemberStatus& member) {
  const std::string name = NameOf(status, member.id);
  return member.lacks_inodes ? "delete files on " + name + " to free inodes, see df -i" : "free disk space on " + name;
}

std::vector<std::string> AlarmTexts(const ClusterStatus& status) {
  std::vector<std::string> texts;
  for (const api::AlarmMember& alarm : status.alarms) {
    const bool ends = status.alarms_end && alarm.alarm != api::AlarmType::kCorrupt;
    texts.push_back(absl::StrCat(std::string(api::AlarmName(alarm.alarm)), ": ", ExplainAlarm(status, alarm),
                                 ends ? "; the alarm then ends by itself" : ", then run etcdctl alarm disarm"));
  }
  return texts;
}

}  // namespace regent::server
