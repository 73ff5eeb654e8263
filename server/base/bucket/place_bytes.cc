#include "server/base/bucket/place_bytes.h"

#include <array>

#include "storage/disk/row_reader.h"
#include "storage/disk/row_writer.h"

namespace regent::server {
namespace {

constexpr std::array kPlaceFields = {&BucketPlace::to,
                                     &BucketPlace::endpoint,
                                     &BucketPlace::region,
                                     &BucketPlace::access_key_id,
                                     &BucketPlace::secret_access_key,
                                     &BucketPlace::session_token,
                                     &BucketPlace::ca_certificates,
                                     &BucketPlace::proxy};

}  // namespace

std::string EncodePlace(const BucketPlace& place) {
  std::string bytes;
  for (const auto field : kPlaceFields) storage::AppendText(bytes, place.*field);
  return bytes;
}

std::optional<BucketPlace> DecodePlace(std::string_view bytes) {
  storage::RowReader reader(bytes);
  BucketPlace place;
  for (const auto field : kPlaceFields) place.*field = reader.Text();
  return reader.malformed() || !reader.rest().empty() ? std::nullopt : std::optional(place);
}

}  // namespace regent::server
