// Arbitrary bytes as a site file, as credentials, as an address, and as the response of a bucket.
#include <cstddef>
#include <cstdint>

#include "glog/logging.h"
#include "server/base/bucket/credentials.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/s3_refusal.h"
#include "server/base/bucket/s3_xml.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

void CheckPrintable(const absl::Status& status) {
  const std::string message(status.message());
  CHECK_EQ(Printable(message), message);
}

// Each place that is accepted must come back from its site file.
void CheckPlace(const BucketPlace& given) {
  const absl::StatusOr<BucketPlace> place = CompletePlace(given);
  CheckPrintable(place.status());
  if (!place.ok()) return;
  const std::string text = FormatSiteFile({*place});
  CHECK(ParseSiteFile(text).value_or(SiteFile{}).place == *place) << text;
  CHECK(!IsS3(*place) || !AddressOf(*place).origin.host.empty());
}

std::optional<BucketResponse> ParseInPieces(std::string_view bytes, size_t piece_bytes) {
  constexpr size_t kBodyBytesMax = 300;
  ResponseParser parser(kBodyBytesMax);
  for (size_t at = 0; !parser.is_done(); at += piece_bytes) {
    if (!(at < bytes.size() ? parser.Feed(bytes.substr(at, piece_bytes)) : parser.FeedEnd()).ok()) return std::nullopt;
  }
  CHECK_LE(parser.response().body.size(), parser.response().is_success() ? kBodyBytesMax : kSmallResponseBytesMax);
  return parser.response();
}

void CheckBucketInput(const std::string& text) {
  const absl::StatusOr<SiteFile> site = ParseSiteFile(text);
  CheckPrintable(site.status());
  if (site.ok()) CheckPlace(site->place);
  const BucketPlace valid{.to = "s3://b", .access_key_id = "id", .secret_access_key = "hush"};
  BucketPlace place = valid;
  CheckPrintable(ParseCredentials(text, place));
  CheckPlace(place);
  for (const auto field : {&BucketPlace::to, &BucketPlace::endpoint, &BucketPlace::region, &BucketPlace::proxy,
                           &BucketPlace::secret_access_key, &BucketPlace::ca_certificates}) {
    place = valid;
    place.*field = text;
    CheckPlace(place);
  }

  const std::optional<BucketResponse> whole = ParseInPieces(text, text.size());
  const std::optional<BucketResponse> pieces = ParseInPieces(text, text.size() % 7 + 1);
  CHECK(!whole || !pieces || (whole->status == pieces->status && whole->body == pieces->body)) << text;
  const BucketResponse response = whole.value_or(BucketResponse{.status = 400, .body = text});
  const S3Listing listing = ParseS3Listing(response.body).value_or(S3Listing{});
  for (const storage::ListedObject& object : listing.objects) CHECK(!object.name.empty());
  const absl::Status refusal = ExplainS3Refusal(response, valid, "");
  CheckPrintable(refusal);
  CHECK(!refusal.ok() && !refusal.ToString().contains("hush")) << refusal;
}

}  // namespace

}  // namespace regent::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  regent::server::CheckBucketInput(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
