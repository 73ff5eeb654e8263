#include "server/base/bucket/signature.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "glog/logging.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/base/runtime/secrets.h"
#include "server/base/runtime/time_text.h"

namespace regent::server {
std::string SignedHead(S3Request request, const BucketPlace& place, int64_t unix_seconds) {
  const std::string time = absl::StrReplaceAll(TimeText(unix_seconds), {{"-", ""}, {":", ""}});
  const std::string day = time.substr(0, time.find('T'));
  request.headers["x-amz-date"] = time;
  if (!place.session_token.empty()) request.headers["x-amz-security-token"] = place.session_token;

  const std::string path = PercentEncode(request.path, "-._~/");
  std::string query;
  for (const auto& [name, value] : request.query)
    absl::StrAppend(&query, query.empty() ? "" : "&", name, "=", PercentEncode(value));
  std::string head = absl::StrCat(request.method, " ", path, query.empty() ? "" : "?", query, " HTTP/1.1\r\n");
  std::string canonical = absl::StrCat(request.method, "\n", path, "\n", query, "\n");
  std::string names;
  for (const auto& [name, value] : request.headers) {
    absl::StrAppend(&head, name, ": ", value, "\r\n");
    absl::StrAppend(&canonical, name, ":", value, "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  absl::StrAppend(&canonical, "\n", names, "\n", request.headers["x-amz-content-sha256"]);

  const std::string scope = absl::StrCat(day, "/", place.region, "/s3/aws4_request");
  std::string key = "AWS4" + place.secret_access_key;
  for (const char* step : {day.c_str(), place.region.c_str(), "s3", "aws4_request"}) key = HmacSha256(key, step);
  const std::string signature =
      HmacSha256(key, absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n", PayloadSha256(canonical)));
  return absl::StrCat(head, "authorization: AWS4-HMAC-SHA256 Credential=", place.access_key_id, "/", scope,
                      ", SignedHeaders=", names, ", Signature=", absl::BytesToHexString(signature),
                      "\r\nuser-agent: regent\r\n\r\n");
}

std::string PayloadSha256(std::string_view body) { return absl::BytesToHexString(HashSecret(body)); }

std::string ContentMd5(std::string_view body) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  size_t size = 0;
  // MD5 is only a checksum here, so it need not come from a FIPS provider.
  if (EVP_Q_digest(nullptr, "MD5", "-fips", body.data(), body.size(), reinterpret_cast<unsigned char*>(digest.data()),
                   &size) != 1)
    return "";
  return absl::Base64Escape(digest.substr(0, size));
}

}  // namespace regent::server
