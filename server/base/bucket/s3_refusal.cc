#include "server/base/bucket/s3_refusal.h"

#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "server/base/bucket/s3_xml.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

struct KnownRefusal {
  std::string_view code;
  absl::StatusCode status;
  const char* advice;
};
constexpr auto kDenied = absl::StatusCode::kPermissionDenied;
constexpr auto kMisconfigured = absl::StatusCode::kFailedPrecondition;
constexpr auto kTransient = absl::StatusCode::kUnavailable;
constexpr auto kKnownRefusals = std::to_array<KnownRefusal>({
    {"NoSuchBucket", kMisconfigured, "the bucket does not exist: create it, or correct its name"},
    {"InvalidBucketName", kMisconfigured, "the bucket's name is invalid: correct it"},
    {"InvalidAccessKeyId", kDenied, "the access key ID is unknown: check the credentials and the endpoint"},
    {"SignatureDoesNotMatch", kDenied,
     "the secret access key is wrong, unless a gateway changes requests: check the credentials"},
    {"ExpiredToken", kDenied, "the session token has expired: use credentials that do not expire"},
    {"InvalidToken", kDenied, "the session token is invalid: check the credentials"},
    {"InvalidTokenId", kDenied, "the session token is invalid: check the credentials"},
    {"InvalidObjectState", storage::kInColdStorage, "the object is in cold storage: restore it there first"},
    {"RequestTimeTooSkewed", kTransient, "this machine's clock differs from the bucket's: set the clock"},
    {"RequestTimeout", kTransient, "the upload was too slow: check the network and archive-rate"},
    {"BadDigest", kTransient, "the object was damaged in transit: check the network"},
    {"XAmzContentSHA256Mismatch", kTransient, "the object was damaged in transit: check the network"},
    {"IncompleteBody", kTransient, "the upload was interrupted: check the network"},
    {"SlowDown", kTransient, "the server is overloaded"},
    {"OperationAborted", kTransient, "another request uses the same object"},
});

std::string ServerText(std::string text, const BucketPlace& place) {
  constexpr size_t kShownBytesMax = 400;
  for (const std::string* secret : {&place.session_token, &place.secret_access_key, &place.access_key_id}) {
    if (!secret->empty()) absl::StrReplaceAll({{*secret, "***"}}, &text);
  }
  return Printable(text.substr(0, kShownBytesMax));
}

bool IsAboutRegion(const BucketResponse& response, const S3Error& error) {
  return response.status / 100 == 3 || error.code == "AuthorizationHeaderMalformed" || error.code == "InvalidRegion" ||
         error.code == "IllegalLocationConstraintException";
}

absl::Status CauseOfRefusal(const BucketResponse& response, const S3Error& error, const BucketPlace& place,
                            const std::string& permission) {
  for (const KnownRefusal& known : kKnownRefusals) {
    if (known.code == error.code) return {known.status, absl::StrCat(known.advice, " (", error.code, ")")};
  }
  const std::string& region = error.region.empty() ? response.region : error.region;
  if (IsAboutRegion(response, error) && !region.empty() && region != place.region) {
    return {kMisconfigured, absl::StrCat("the bucket is in the region ", ServerText(region, place), ", not ",
                                         place.region, ": correct --region, and the endpoint if it names a region")};
  }
  const std::string code =
      absl::StrCat("HTTP ", response.status, error.code.empty() ? "" : " ", ServerText(error.code, place));
  if (response.status == 307)
    return {kTransient,
            "the server redirects for now, as for a new bucket: if that lasts, check the endpoint (" + code + ")"};
  if (response.status == 507)
    return {kTransient, "the server is out of disk space: free some, or lower archive-keep (" + code + ")"};
  if ((response.status >= 500 && response.status != 501) || response.status == 408 || response.status == 429 ||
      error.code == "InternalError") {
    return {kTransient, "the server is failing or overloaded (" + code + ")"};
  }
  if (error.code == "AccessDenied")
    return {kDenied, "access is denied: check the bucket's name, and grant " + permission + " to these credentials (" +
                         code + ")"};
  if (!error.code.empty() && error.code != "NoSuchKey") {
    return {response.status == 403 ? kDenied : kMisconfigured, "the server refuses the request (" + code + ")"};
  }
  if (response.status == 413)
    return {kMisconfigured, "the object is too large for a gateway: raise its limit for request bodies (" + code + ")"};
  if (response.status == 400 && place.endpoint.starts_with("http:") &&
      absl::StrContains(absl::AsciiStrToLower(response.body), "https")) {
    return {kMisconfigured, "the server uses TLS: begin the endpoint with https://"};
  }
  return {kMisconfigured,
          "the server does not answer like S3: check the endpoint's scheme, host and port, and leave the bucket's name "
          "out of it (" +
              code + ")"};
}

}  // namespace

absl::Status ExplainS3Refusal(const BucketResponse& response, const BucketPlace& place, const std::string& permission) {
  const S3Error error = ParseS3Error(response.body);
  absl::Status cause = CauseOfRefusal(response, error, place, permission);
  if (error.message.empty()) return cause;
  return {cause.code(), absl::StrCat(cause.message(), storage::kServerSays, ServerText(error.message, place))};
}

}  // namespace regent::server
