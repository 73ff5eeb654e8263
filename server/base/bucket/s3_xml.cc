#include "server/base/bucket/s3_xml.h"

#include <expat.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "server/base/bucket/signature.h"
#include "server/base/runtime/percent_encoding.h"

namespace regent::server {
namespace {

constexpr size_t kXmlPathBytesMax = 256;

// Gets each element at its end, with a path such as "/Error/Code".
using XmlVisitor = absl::FunctionRef<void(const std::string& path, const std::string& text)>;

struct XmlWalk {
  XML_Parser parser;
  XmlVisitor visit;
  std::string path;
  std::string text;
};

void BeginXmlElement(void* data, const char* name, const char** /*attributes*/) {
  XmlWalk& walk = *static_cast<XmlWalk*>(data);
  const std::string_view qualified = name;
  walk.path.append("/").append(qualified.substr(qualified.find(':') + 1));
  walk.text.clear();
  if (walk.path.size() > kXmlPathBytesMax) XML_StopParser(walk.parser, XML_FALSE);
}

void EndXmlElement(void* data, const char* /*name*/) {
  XmlWalk& walk = *static_cast<XmlWalk*>(data);
  walk.visit(walk.path, walk.text);
  walk.text.clear();
  walk.path.resize(walk.path.rfind('/'));
}

bool VisitXml(std::string_view xml, XmlVisitor visit) {
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate(nullptr), XML_ParserFree);
  if (parser == nullptr) return false;
  XmlWalk walk{parser.get(), visit};
  XML_SetUserData(parser.get(), &walk);
  XML_SetElementHandler(parser.get(), BeginXmlElement, EndXmlElement);
  XML_SetCharacterDataHandler(parser.get(), [](void* data, const char* text, int size) {
    static_cast<XmlWalk*>(data)->text.append(text, size);
  });
  XML_SetStartDoctypeDeclHandler(parser.get(), [](void* data, const char*, const char*, const char*, int) {
    XML_StopParser(static_cast<XmlWalk*>(data)->parser, XML_FALSE);
  });
  // Servers send white space to keep a slow response alive.
  xml.remove_prefix(std::min(xml.find_first_not_of(" \r\n"), xml.size()));
  return XML_Parse(parser.get(), xml.data(), static_cast<int>(xml.size()), XML_TRUE) == XML_STATUS_OK;
}

// 0: malformed.
int64_t ParseS3Time(const std::string& text) {
  absl::Time time;
  const bool is_valid = absl::ParseTime("%Y-%m-%dT%H:%M:%E*S%Ez", text, &time, nullptr);
  return is_valid ? std::max<int64_t>(absl::ToUnixSeconds(time), 0) : 0;
}

}  // namespace

std::optional<S3Listing> ParseS3Listing(std::string_view xml) {
  S3Listing listing;
  storage::ListedObject object;
  std::string truncated;
  bool is_encoded = false;
  bool has_size = false;
  bool is_valid = true;
  const bool is_xml = VisitXml(xml, [&](const std::string& path, const std::string& text) {
    if (path == "/ListBucketResult/IsTruncated") truncated = text;
    if (path == "/ListBucketResult/NextContinuationToken") listing.continuation_token = text;
    if (path == "/ListBucketResult/EncodingType") is_encoded = text == "url";
    if (path == "/ListBucketResult/Contents/Key") object.name = text;
    if (path == "/ListBucketResult/Contents/Size") has_size = absl::SimpleAtoi(text, &object.bytes);
    if (path == "/ListBucketResult/Contents/LastModified") object.modified = ParseS3Time(text);
    if (path != "/ListBucketResult/Contents") return;
    if (!std::exchange(has_size, false) || object.name.empty()) is_valid = false;
    if (is_valid) listing.objects.push_back(std::exchange(object, {}));
  });
  if (!is_xml || !is_valid || (truncated != "true" && truncated != "false")) return std::nullopt;
  listing.is_truncated = truncated == "true";
  if (!is_encoded) return listing;
  for (storage::ListedObject& listed : listing.objects) {
    std::replace(listed.name.begin(), listed.name.end(), '+', ' ');
    listed.name = PercentDecode(listed.name).text;
  }
  return listing;
}

S3Error ParseS3Error(std::string_view xml) {
  S3Error error;
  const bool is_xml = VisitXml(xml, [&error](const std::string& path, const std::string& text) {
    if (path == "/Error/Code") error.code = text;
    if (path == "/Error/Message") error.message = text;
    if (path == "/Error/Region") error.region = text;
  });
  return is_xml ? error : S3Error{};
}

}  // namespace regent::server
