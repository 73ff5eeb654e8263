// The cluster's side of joining: a newcomer presents its token to the member that issued it.
//
//   newcomer   hello with lane kJoin
//   newcomer   join
//   member     keyed members (hello.h), in which the newcomer finds itself by its key; or a refusal
//              To a spare, a frame of the kind kSpare precedes the list. It holds the spare's ID as a varint
//              An issuer that has become a spare refuses with kTryAgain, and adds a *referral*: keyed members with only the
//              member that serves it. Earlier versions do not read it
//
//   join       secret text, name text, zone text, URLs count, then each as text   a count is a varint; a text is its
//                                                                                 length as a varint, then its bytes
//              then, if a member asks for a repair, its problem as text. Earlier versions skip it
//              then, if it is known, the free disk space as a varint. The problem precedes it even if it is empty
//
// Example: secret "0123456789abcdef", name "n2", no zone, URL "https://n2:2380":
//   10 "0123456789abcdef"  02 "n2"  00  01 0f "https://n2:2380"
//
// The newcomer's key is never part of the request: it is the key of the TLS session, which the newcomer has proved to
// own. The secret has exactly 16 bytes, or none if the cluster admits this key (storage/cluster/admissions.h). Keys and their
// hashes are longer and not secret, so none of them can ever pass for a token.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/transport/messages/join_limits.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/peer/options.h"

namespace regent::server {

inline constexpr size_t kJoinUrlBytesMax = 300;

// Returns a complete frame. InvalidArgument: a part of the request exceeds its limit.
absl::StatusOr<std::string> EncodeJoin(const JoinRequest& request);
// Decodes the payload of a frame. Errors: InvalidArgument.
absl::StatusOr<JoinRequest> DecodeJoin(std::string_view payload, const PeerMutants& mutants = {});

// Adds a referral to the error of a join, and reads it. It has only the member's key and peer URLs.
absl::Status WithReferral(absl::Status error, const api::Member& member);
std::optional<api::Member> ReferralOf(const absl::Status& error);

// Handles the request of a newcomer that owns `key`. `answer` receives the frame to send, on any thread, perhaps before
// this function returns. Owner: the transport's thread.
void HandleJoin(std::string_view payload, const std::string& key, const TransportOptions& options,
                const TransportEvents& events, std::function<void(std::string frame)> answer);

}  // namespace regent::server
