// The newcomer's side of joining a cluster with a token (join_requests.h has the protocol).
//
// The newcomer compares the key of the member that answers with the one in its token, before it sends anything. So the
// secret reaches only the member that issued it, whatever the address leads to.
//
// Joining can be interrupted at any point and repeated with the same key: the cluster then gives the same answer, and
// uses up the token only once.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/base/net/tls.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/join_token.h"

namespace regent::server {

// Returns the peer URLs of a node that has reached a member at this IP address.
using OfferUrls = std::function<std::vector<std::string>(const std::string& member)>;

// Asks the member at the target's address once. Blocks the calling thread for at most `patience`. `request` needs no
// secret and no key: they come from the token and from the certificate in `tls`. `offer`, if given, replaces its
// peer URLs. Errors, with a text for the operator:
//   Unavailable         the member cannot be reached, or the cluster has no leader at the moment: try again. The
//                       error of a spare may have a referral (join_requests.h)
//   AlreadyExists       a member has this machine's key: generate another one and try again
//   Aborted             without a token: the cluster still hears a member with this key or name
//   Unauthenticated     another member or program answers at the address; it has received nothing
//   NotFound            without a token: the cluster does not admit this key
//   FailedPrecondition  the cluster refuses; the text has its reason, such as an expired token
absl::StatusOr<JoinAnswer> JoinCluster(const JoinTarget& target, const TlsOptions& tls, JoinRequest request,
                                       std::chrono::milliseconds patience, const OfferUrls& offer = nullptr);

// The parts of JoinCluster that need no socket. The error if another key answers at the target's address:
absl::Status OtherIssuerError(const JoinTarget& target);
// Reads the answer. `next_frame` returns its frames one by one.
absl::StatusOr<JoinAnswer> ReadJoinAnswer(const JoinTarget& target, const std::string& own_key,
                                          absl::FunctionRef<absl::StatusOr<Frame>()> next_frame);

}  // namespace regent::server
