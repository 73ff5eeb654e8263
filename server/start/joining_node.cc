#include "server/start/joining_node.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>

#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/config/join_address.h"
#include "server/peer/join_cluster.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/start/member_file.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kAnswerTimeout{15};  // the cluster may have to elect a leader first
constexpr std::chrono::seconds kReachTimeout{60};
constexpr std::chrono::milliseconds kPauseBetween{900};
constexpr int kNameFreeAfter = 13;  // election timeouts; see server/members/join_rules.h

absl::StatusOr<JoinTarget> ReadJoinTarget(const Settings& settings) {
  REGENT_ASSIGN_OR_RETURN(const std::string text, ReadJoinAddress(settings.join));
  return ParseJoinTarget(text);
}

absl::Status CheckKey(const Settings& settings) {
  if (MakesPeerCertificate(settings)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "--join needs the key that a member generates itself: remove --peer-cert-file and --peer-key-file");
}

absl::Status ReplaceKey(const Settings& settings) {
  LOG(WARNING)
      << "a member of the cluster has the same key as this machine, which is probably a copy: this machine gets "
         "a new key";
  REGENT_RETURN_IF_ERROR(RemoveSelfCertificate(PeerFixtures(settings)));
  return EnsurePeerCertificate(settings);
}

}  // namespace

JoinRequest MakeJoinRequest(const Settings& settings) {
  JoinRequest request{.name = settings.name, .zone = settings.zone};
  for (const Url& url : settings.initial_advertise_peer_urls) request.peer_urls.push_back(url.text);
  if (const absl::StatusOr<uint64_t> free = storage::PosixFiles().FreeBytes(DataDirectory(settings)); free.ok()) {
    request.free_bytes = std::max<uint64_t>(*free, 1);
  }
  return request;
}

absl::Status CheckJoinTarget(const Settings& settings, storage::Files& files) {
  if (settings.join.empty()) return absl::OkStatus();
  for (const char* name :
       {layout::kReturn, layout::kMember}) {  // with one of them (returning.h), the file of --join may be gone
    const absl::StatusOr<bool> exists = files.Exists(layout::In(DataDirectory(settings), name));
    if (!exists.ok()) return absl::OkStatus();  // OpenNodeStorage reports the error
    if (!*exists) continue;
    LOG_IF(INFO, name == std::string_view(layout::kMember))
        << "the data directory has the data of a node already, so --join has no effect";
    return absl::OkStatus();
  }
  if (ReadMemberFile(files, settings).value_or(std::nullopt).has_value()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(CheckKey(settings));
  return ReadJoinTarget(settings).status();
}

absl::StatusOr<JoinAnswer> JoinWithToken(const Settings& settings, const Pause& pause, JoinPatience patience) {
  REGENT_ASSIGN_OR_RETURN(const JoinTarget target, ReadJoinTarget(settings));
  return JoinThrough(settings, target, pause, patience);
}

absl::StatusOr<JoinAnswer> JoinThrough(const Settings& settings, const JoinTarget& target, const Pause& pause,
                                       JoinPatience patience) {
  REGENT_RETURN_IF_ERROR(CheckKey(settings));
  const MonotonicTime end = SteadyNow() + kReachTimeout;
  bool has_new_key = target.token.secret.empty();  // without a secret, this node needs the key that it has
  MonotonicTime refusable_until;                   // its former member may keep the name until then
  const bool is_brief = patience == JoinPatience::kBrief;
  const std::chrono::milliseconds timeout = is_brief ? 6 * PatienceForMemberList(settings) : kAnswerTimeout;
  std::string said;
  while (true) {
    absl::StatusOr<JoinAnswer> answer = JoinCluster(target, *PeerTls(settings), MakeJoinRequest(settings), timeout);
    if (answer.ok()) {
      LOG(INFO) << "joined the cluster" << Field("cluster-id", Hexadecimal(answer->cluster_id))
                << Field("member-id", Hexadecimal(answer->member_id)) << Field("members", answer->members.size())
                << Field("role", answer->is_spare ? "spare" : "standby");
      return answer;
    }
    const std::string why(answer.status().message());
    if (absl::IsAlreadyExists(answer.status()) && !has_new_key) {
      has_new_key = true;
      refusable_until = SteadyNow() + kNameFreeAfter * settings.election_timeout;
      REGENT_RETURN_IF_ERROR(ReplaceKey(settings));
      continue;
    }
    const bool passes = (absl::IsUnavailable(answer.status()) && !is_brief) || SteadyNow() < refusable_until;
    if (!passes || pause == nullptr || SteadyNow() >= end) {
      return absl::Status(answer.status().code(), "cannot join the cluster: " + why);
    }
    LOG_IF(WARNING, why != said) << "cannot join the cluster yet, trying again" << Field("error", why);
    said = why;
    if (!pause(kPauseBetween, why)) return absl::CancelledError("the process was asked to end before it had joined");
  }
}

}  // namespace regent::server
