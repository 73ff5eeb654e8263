#include "server/healing/controller/joining.h"

#include <algorithm>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/core/membership/join_rules.h"
#include "server/healing/controller/join_secret.h"
#include "server/transport/messages/join_limits.h"
#include "storage/cluster/admissions.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

constexpr Duration kTryAgainAfter = std::chrono::milliseconds(200);
constexpr Duration kExpiredFor = std::chrono::seconds(5);  // so that a clock that jumps for a moment ends no token

// Errors of the rules pass. After all others, the node may have been registered, and it may repeat its request.
absl::Status ErrorForNewcomer(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kFailedPrecondition:
      return status;
    case absl::StatusCode::kResourceExhausted:
      if (status != api::ErrTooManyRequests()) return status;
      [[fallthrough]];
    default:
      return absl::UnavailableError("the cluster did not answer in time: " + std::string(status.message()));
  }
}

// "https://10.0.0.1:2380" -> "10.0.0.1:2380"
std::string HostAndPort(const std::vector<std::string>& peer_urls) {
  constexpr std::string_view kScheme = "https://";
  for (const std::string& url : peer_urls) {
    if (url.starts_with(kScheme)) return url.substr(kScheme.size(), url.find('/', kScheme.size()) - kScheme.size());
  }
  return "";
}

bool IsNameTaken(const ClusterView& cluster, const std::string& name) {
  return std::ranges::count(cluster.members, name, &api::Member::name) > 0 ||
         std::ranges::count(cluster.spares, name, &storage::NodeRecord::name) > 0;
}

}  // namespace

void Joining::Join(JoinRequest request, JoinDone done) {
  auto attempt = std::make_shared<Attempt>();
  attempt->request = {.name = std::move(request.name),
                      .zone = std::move(request.zone),
                      .peer_urls = std::move(request.peer_urls),
                      .key = std::move(request.key),
                      .secret_hash = request.secret.empty() ? "" : HashJoinSecret(request.secret),
                      .unix_seconds = replica_.options.UnixSeconds()};
  attempt->problem = std::move(request.problem);
  attempt->free_bytes = request.free_bytes;
  attempt->done = std::move(done);
  replica_.seams.raft_loop.Post([this, attempt = std::move(attempt)]() mutable {
    attempt->deadline = replica_.Bounded(MonotonicTime::max());
    Try(std::move(attempt));
  });
}

void Joining::Try(std::shared_ptr<Attempt> attempt) {
  if (replica_.stopping.load()) return attempt->done(ErrorForNewcomer(api::ErrStopped()));
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  api::MemberJoinRequest& join = attempt->request;
  if (FindUnfinishedJoin(cluster->members, join.key) != nullptr || FindSpare(cluster->spares, join.key) != nullptr)
    return Repeat(std::move(attempt));
  do {
    join.id = proposer_.random().Next();
  } while (join.id == 0 || cluster->WasRemoved(join.id));
  const auto old = std::find_if(cluster->members.begin(), cluster->members.end(),
                                [&join](const api::Member& member) { return member.name == join.name; });
  join.replaces = old == cluster->members.end() ? 0 : old->id;
  const api::Member* const predecessor = FindPredecessor(cluster->members, join);
  if (predecessor != nullptr) {
    join.name = predecessor->name;
    join.replaces = predecessor->id;
    reports_.OnWaiting({predecessor->id}, attempt->problem);
  }
  if (const storage::NodeRecord* const former = FindRetired(cluster->retired, join);
      former != nullptr && predecessor == nullptr) {
    join.name = former->name;
    for (size_t i = 0; i < kNodesMax && IsNameTaken(*cluster, join.name); ++i) {
      join.name = WithSuffix(join.name, join.key);
    }
    join.replaces = 0;
  }
  // The leader also makes it a spare if no copy is missing.
  join.as_spare = predecessor == nullptr && cluster->healing &&
                  !HasRoom({.disk_bytes = attempt->free_bytes}, replica_.log.store_bytes());
  proposer_.ProposeOwn(join, 0, [this, attempt, inherits = predecessor != nullptr](const absl::Status& status) {
    if (status.ok()) {
      if (inherits) Inherit(attempt->request);
      LOG(INFO) << "a node has joined the cluster" << Field("name", attempt->request.name)
                << Field("member-id", Hexadecimal(attempt->request.id));
      return Answer(*attempt, attempt->request.id);
    }
    if (!absl::IsAborted(status) || replica_.seams.raft_loop.Now() >= attempt->deadline) {
      return attempt->done(ErrorForNewcomer(status));
    }
    // The leader knows newer members than this one.
    replica_.seams.raft_loop.PostAfter(kTryAgainAfter, [this, attempt] { Try(attempt); });
  });
}

// What operators have set for a member also holds for its successor.
void Joining::Inherit(const api::MemberJoinRequest& join) {
  const storage::NodeSettings former = directory_.view()->settings.Of(join.replaces);
  for (const api::SettingRequest& setting :
       {api::SettingRequest{storage::MemberSetting(storage::kZoneSettings, join.id), former.operator_zone},
        api::SettingRequest{storage::MemberSetting(storage::kDrainedSettings, join.id), former.drained ? "on" : ""}}) {
    if (setting.value.empty()) continue;
    proposer_.ProposeOwn(setting, 0, [](const absl::Status& status) {
      LOG_IF(WARNING, !status.ok()) << "a repaired node has lost its zone or drain: " << status;
    });
  }
}

// A node with this key has joined, and has not started yet as far as this member knows. If this member is behind, the node
// may have started, and then the request comes from a copy of its machine. So ask the leader for the newest state first.
void Joining::Repeat(std::shared_ptr<Attempt> attempt) {
  const MonotonicTime deadline = attempt->deadline;
  replica_.gate.Wait(deadline, [this, attempt = std::move(attempt)](const absl::Status& status) mutable {
    replica_.seams.raft_loop.Post([this, attempt = std::move(attempt), status]() mutable {
      if (!status.ok()) return attempt->done(ErrorForNewcomer(status));
      const std::shared_ptr<const ClusterView> cluster = directory_.view();
      const api::Member* const own = FindUnfinishedJoin(cluster->members, attempt->request.key);
      if (own != nullptr) return Answer(*attempt, own->id);
      if (const storage::NodeRecord* const spare = FindSpare(cluster->spares, attempt->request.key)) {
        const api::MemberJoinRequest& join = attempt->request;
        const bool is_copy =
            !join.secret_hash.empty() && spare->name != join.name && spare->name != WithSuffix(join.name, join.key);
        return is_copy ? attempt->done(KeyInUseError()) : Answer(*attempt, spare->id);
      }
      Try(std::move(attempt));  // the leader will refuse it
    });
  });
}

void Joining::Answer(Attempt& attempt, uint64_t node) const {
  attempt.done(JoinAnswer{.cluster_id = replica_.options.cluster_id,
                          .member_id = node,
                          .members = directory_.ForJoiners(),
                          .is_spare = directory_.view()->IsSpare(node)});
}

void Joining::IssueToken(TokenTerms terms, absl::AnyInvocable<void(absl::StatusOr<IssuedToken>)> done) {
  const NodeOptions& options = replica_.options;
  IssuedToken token{.address = HostAndPort(options.current_peer_urls ? options.current_peer_urls() : options.peer_urls),
                    .issuer_key = options.key};
  if (token.issuer_key.empty() || token.address.empty()) {
    return done(absl::UnimplementedError(
        "nodes can join with a token only if the members of the cluster know each other by their keys. For that, all "
        "--initial-advertise-peer-urls must be https, and --peer-cert-file must not be given. Otherwise, add members "
        "with etcdctl member add"));
  }
  if (terms.ttl.count() <= 0 || terms.ttl.count() > storage::kTokenSecondsMax) {
    return done(absl::InvalidArgumentError("a join token can be valid for 1 second to 365 days"));
  }
  const int64_t now = replica_.options.UnixSeconds();
  token.secret = options.draw_secret ? options.draw_secret() : DrawJoinSecret();
  token.expires = now + terms.ttl.count();
  api::TokenCreateRequest create{.secret_hash = HashJoinSecret(token.secret),
                                 .expires = token.expires,
                                 .uses = terms.uses == 0 ? api::kAnyNumberOfUses : terms.uses,
                                 .unix_seconds = now};
  replica_.seams.raft_loop.Post(
      [this, create = std::move(create), token = std::move(token), done = std::move(done)]() mutable {
        if (replica_.stopping.load()) return done(api::ErrStopped());
        proposer_.ProposeOwn(std::move(create), 0,
                             [token = std::move(token), done = std::move(done)](const absl::Status& status) mutable {
                               if (!status.ok()) return done(status);
                               done(std::move(token));
                             });
      });
}

void Joining::EndExpiredToken() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  const int64_t unix_seconds = replica_.options.UnixSeconds();
  const auto expired = std::ranges::find_if(cluster->admissions, [unix_seconds](const api::Admission& one) {
    return IsTokenWithUsesLeft(one) && one.expires <= unix_seconds;
  });
  if (expired != cluster->admissions.end() && now < end_token_at_) return;
  end_token_at_ = now + kExpiredFor;
  if (expired == cluster->admissions.end()) return;
  proposer_.ProposeOwn(api::TokenCreateRequest{.secret_hash = expired->hash, .expires = expired->expires, .uses = 0}, 0,
                       [](const absl::Status&) {});
}

void Joining::RevokeTokens(absl::AnyInvocable<void(absl::Status)> done) {
  replica_.seams.raft_loop.Post([this, done = std::move(done)]() mutable {
    if (replica_.stopping.load()) return done(api::ErrStopped());
    // Only after its own command does this member know of every cluster file that was accepted before.
    proposer_.ProposeOwn(api::TokensRevokeRequest(), 0,
                         [this, done = std::move(done)](const absl::Status& status) mutable {
                           const storage::KnownClusterFile file = directory_.view()->settings.cluster_file;
                           if (!status.ok() || (!file.is_valid() && !file.is_unconfirmed)) return done(status);
                           proposer_.ProposeOwn(storage::ClusterFileSetting({.hash = file.hash, .is_revoked = true}), 0,
                                                std::move(done));
                         });
  });
}

}  // namespace regent::server
