#include "storage/archive/names.h"

#include <algorithm>

#include "api/contract/status_macros.h"
#include "storage/disk/hex.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

constexpr size_t kPartDigits = 8;
// Each name costs traffic, and most lists need few.
constexpr size_t kFirstPageNames = 16;
constexpr size_t kPageNamesMax = 100'000;

void AddListed(const ObjectName& name, uint64_t bytes, std::vector<Series>& all) {
  if (all.empty() || all.back().id != name.series) all.push_back({.id = name.series});
  Series& series = all.back();
  if (series.is_complete) return;
  series.bytes += bytes;
  series.has_end = series.has_end || name.is_end;
  if (name.part != series.parts) return;
  ++series.parts;
  series.is_complete = name.is_end;
}

absl::StatusOr<std::vector<Series>> ListAfter(Bucket& bucket, const std::string& prefix, std::string after,
                                              uint64_t last) {
  std::vector<Series> all;
  for (size_t listed = 0; listed < kListedNamesMax;) {
    REGENT_ASSIGN_OR_RETURN(const ListedPage page,
                            bucket.List(prefix, after, std::clamp(listed, kFirstPageNames, kPageNamesMax)));
    for (const ListedObject& object : page.objects) {
      const std::optional<ObjectName> name = ParseObjectName(object.name);
      if (!name.has_value()) continue;
      if (name->series.restore_point.number > last) return all;
      AddListed(*name, object.bytes, all);
    }
    if (!page.has_more) return all;
    after = page.objects.back().name;
    listed += page.objects.size();
  }
  return absl::ResourceExhaustedError("the archive has more than " + std::to_string(kListedNamesMax) +
                                      " objects: move old timelines to another prefix");
}

}  // namespace

std::string SeriesFolder(uint64_t timeline, SeriesKind kind) {
  return ToHex(timeline) + (kind == SeriesKind::kBase ? "/base/" : "/log/");
}

std::string NumberPrefix(uint64_t timeline, SeriesKind kind, uint64_t number) {
  return SeriesFolder(timeline, kind) + ToHex(number);
}

std::string ObjectName::Text() const {
  const RestorePoint& restore_point = series.restore_point;
  std::string text = NumberPrefix(series.timeline, series.kind, restore_point.number);
  for (const uint64_t field : {static_cast<uint64_t>(restore_point.revision), static_cast<uint64_t>(restore_point.time),
                               restore_point.previous, restore_point.id}) {
    text.append("-").append(ToHex(field));
  }
  return text + "-" + ToHex(part, kPartDigits) + (is_end ? "-end" : "");
}

// Reads the fields at their places. The comparison at the end refuses everything that Text would not write.
std::optional<ObjectName> ParseObjectName(std::string_view text) {
  std::string_view rest = text;
  const auto field = [&rest] {
    const std::string_view found = rest.substr(0, rest.find_first_of("/-"));
    rest.remove_prefix(std::min(found.size() + 1, rest.size()));
    return found;
  };
  const auto number = [&field] { return FromHex(field()).value_or(0); };
  const auto bounded = [&number] { return static_cast<int64_t>(std::min<uint64_t>(number(), kRevisionMax)); };
  ObjectName name;
  name.series.timeline = number();
  name.series.kind = field() == "base" ? SeriesKind::kBase : SeriesKind::kLog;
  name.series.restore_point = {static_cast<uint64_t>(bounded()), bounded(), bounded(), number(), number()};
  name.part = static_cast<uint32_t>(FromHex(field(), kPartDigits).value_or(0));
  name.is_end = !rest.empty();
  if (name.series.restore_point.number == 0 || name.Text() != text) return std::nullopt;
  return name;
}

absl::StatusOr<std::vector<Series>> ListSeries(Bucket& bucket, const std::string& prefix) {
  return ListAfter(bucket, prefix, "", UINT64_MAX);
}

absl::StatusOr<std::vector<Series>> ListSeries(Bucket& bucket, uint64_t timeline, SeriesKind kind, uint64_t first,
                                               uint64_t last) {
  return ListAfter(bucket, SeriesFolder(timeline, kind), NumberPrefix(timeline, kind, first), last);
}

absl::StatusOr<std::optional<ObjectName>> FirstName(Bucket& bucket, uint64_t timeline, SeriesKind kind,
                                                    uint64_t first) {
  for (std::string after = NumberPrefix(timeline, kind, first);;) {
    REGENT_ASSIGN_OR_RETURN(const ListedPage page, bucket.List(SeriesFolder(timeline, kind), after, 1));
    if (page.objects.empty()) return std::nullopt;
    after = page.objects.front().name;
    if (const std::optional<ObjectName> name = ParseObjectName(after)) return name;
  }
}

absl::StatusOr<std::vector<uint64_t>> ListTimelines(Bucket& bucket) {
  constexpr size_t kNamesPerRequest = 1000;
  std::vector<uint64_t> timelines;
  for (std::string after; after < "g";) {  // the name of a timeline begins with a hexadecimal digit
    REGENT_ASSIGN_OR_RETURN(const ListedPage page, bucket.List("", after, kNamesPerRequest));
    for (const ListedObject& object : page.objects) {
      const std::optional<ObjectName> name = ParseObjectName(object.name);
      if (name.has_value() && !std::ranges::contains(timelines, name->series.timeline))
        timelines.push_back(name->series.timeline);
    }
    if (!page.has_more) break;
    const std::string& last = page.objects.back().name;
    after = last.contains('/') ? last.substr(0, last.find('/')) + "0" : last;  // '0' follows '/'
  }
  return timelines;
}

absl::Status CheckPaging(Bucket& bucket, const std::string& common, const std::vector<std::string>& stored) {
  REGENT_ASSIGN_OR_RETURN(ListedPage page, bucket.List("", "", 1));
  bool goes_on = !page.objects.empty() && page.objects.front().name <= stored.front();
  auto next = stored.begin();
  std::string after = common;
  // If each page were larger than the one before, a server that always begins with its first name would pass.
  for (size_t pages = 0; goes_on && next != stored.end(); ++pages) {
    REGENT_ASSIGN_OR_RETURN(page, bucket.List("", after, std::max<size_t>(pages, 1)));
    for (const ListedObject& object : page.objects) {
      if (next != stored.end() && object.name == *next) ++next;
      after = object.name;
    }
    goes_on = page.has_more && next != stored.end() && after < *next;
  }
  if (next == stored.end()) return absl::OkStatus();
  return absl::DataLossError(
      "the bucket stores objects, but does not list them all in the order of their names, so a restore would not find "
      "them. Use another kind of bucket than one like a directory bucket of S3 Express");
}

}  // namespace regent::storage
