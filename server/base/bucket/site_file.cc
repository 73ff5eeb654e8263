#include "server/base/bucket/site_file.h"

#include <algorithm>
#include <array>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/ca_certificates.h"
#include "server/base/bucket/place.h"
#include "server/base/config/saved_text.h"
#include "server/base/config/yaml_document.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

struct SiteField {
  const char* name;
  std::string BucketPlace::*value;
};
constexpr std::array<SiteField, 7> kSiteFields = {{
    {"to", &BucketPlace::to},
    {"endpoint", &BucketPlace::endpoint},
    {"region", &BucketPlace::region},
    {"access-key-id", &BucketPlace::access_key_id},
    {"secret-access-key", &BucketPlace::secret_access_key},
    {"session-token", &BucketPlace::session_token},
    {"proxy", &BucketPlace::proxy},
}};

constexpr const char* kSiteAdvice =
    "# Keep this file secret, and keep a copy away from the site, for example in a password manager.\n"
    "# The archive cannot be read without it. To rebuild the site, run: regent init --restore FILE\n";

std::string ArchiveKeyText(const storage::ArchiveKey& key) {
  std::string text;
  for (size_t i = 0; i < key.bytes.size(); ++i) text += storage::ToHex(key.bytes[i], 2) + (i % 4 == 3 ? "-" : "");
  return text + storage::ToHex(key.Fingerprint(), 8);
}

absl::Status ParseArchiveKey(const std::string& text, storage::ArchiveKey& key) {
  const std::string digits = FoldedName(text);
  const std::optional<std::string> bytes = storage::BytesFromHex(digits);
  if (!bytes || bytes->size() != key.bytes.size() + sizeof key.Fingerprint()) {
    return absl::InvalidArgumentError(
        "the key must have 9 groups of 8 characters from 0-9 and a-f: compare it with the original");
  }
  std::copy_n(bytes->begin(), key.bytes.size(), key.bytes.begin());
  if (FoldedName(ArchiveKeyText(key)) == digits) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the key is mistyped, because its checksum does not match: compare it with the original");
}

bool HasSiteContent(const std::string& line) { return !line.empty() && line[0] != '#' && line[0] != ';'; }

bool NamesPlaceField(const std::string& line) {
  const std::optional<NamedValue> given = SplitNamedValue(line);
  const auto is_named = [&given](const SiteField& field) { return FoldedName(field.name) == given->name; };
  return given.has_value() && std::ranges::any_of(kSiteFields, is_named);
}

// In a note, a label may precede the header. A field is no label: its value may be s3://regent-archive-1.
bool MayHoldHeader(const std::string& line) { return HasSiteContent(line) && !NamesPlaceField(line); }

bool IsHeaderLine(const std::string& line, const std::string& header) {
  return MayHoldHeader(line) && FoldedName(line.substr(0, line.find(" #"))).ends_with(FoldedName(header));
}

// A field for passwords drops line breaks, or turns them into spaces, and JSON escapes them. This restores them.
std::vector<std::string> SiteLines(std::string_view text) {
  std::vector<std::string> lines = SavedLines(text);
  const auto joined = std::ranges::find_if(lines, [](const std::string& line) {
    return MayHoldHeader(line) && absl::StrContains(FoldedName(line), "regentarchive") &&
           absl::StrContains(line, "key = ");
  });
  if (joined == lines.end()) return lines;
  std::vector<std::pair<std::string, std::string>> breaks;
  const auto break_before = [&breaks](const std::string& start) { breaks.emplace_back(start, "\n" + start); };
  if (absl::StrContains(*joined, "\\nkey = ")) {
    breaks = {{"\\n", "\n"}, {"\\r", ""}, {"\\/", "/"}, {"\\\"", "\""}, {"\\\\", "\\"}, {"\",", "\n"}};
  } else {
    for (const SiteField& field : kSiteFields) break_before(absl::StrCat(field.name, " = "));
    break_before("key = ");
    break_before("# Keep");
    break_before(std::string(kCertificateBegin));
  }
  const std::vector<std::string> parts = SavedLines(absl::StrReplaceAll(*joined, breaks));
  lines.insert(lines.erase(joined), parts.begin(), parts.end());
  return lines;
}

// A password manager appends fields of its own, such as "URL: …".
bool IsOfPasswordManager(const std::string& line) {
  const std::optional<NamedValue> given = SplitNamedValue(line);
  return !given.has_value() ||
         (line[line.find_first_of("=:")] == ':' && given->name != "key" && !NamesPlaceField(line));
}

// Errors do not repeat an unknown name, because it may be a piece of a secret.
absl::Status ParseSiteLine(const std::string& line, std::set<std::string>& seen, SiteFile& site) {
  const std::optional<NamedValue> given = SplitNamedValue(line);
  if (!given) return absl::InvalidArgumentError("expected NAME = VALUE: if a long line was wrapped, join it again");
  if (!seen.insert(given->name).second)
    return absl::InvalidArgumentError("an earlier line has the same name: remove one of them");
  if (given->name == "key") return ParseArchiveKey(given->value, site.key);
  std::string names;
  for (const SiteField& field : kSiteFields) {
    absl::StrAppend(&names, field.name, ", ");
    if (FoldedName(field.name) != given->name) continue;
    site.place.*field.value = given->value;
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError("the name is unknown: use one of " + names + "key");
}

}  // namespace

std::string FormatSiteFile(const SiteFile& site) {
  std::string text = std::string(storage::kSiteFileFormat) + "\n" + kSiteAdvice;
  for (const SiteField& field : kSiteFields) {
    const std::string& value = site.place.*field.value;
    const char* const quote = BareValue(value) == value ? "" : "\"";
    if (!value.empty()) absl::StrAppend(&text, field.name, " = ", quote, value, quote, "\n");
  }
  text += site.place.ca_certificates;
  if (!text.ends_with('\n')) text += '\n';
  return text + "key = " + ArchiveKeyText(site.key) + "\n";
}

bool BeginsLikeSiteFile(std::string_view text) {
  const std::vector<std::string> lines = SavedLines(text);
  const auto first = std::ranges::find_if(lines, HasSiteContent);
  // A tar file begins with the name of a file and zeros.
  if (first == lines.end() || first->contains('\0')) return false;
  const std::string note = absl::StrJoin(lines, "\n");
  return FoldedName(*first).starts_with("regentarchive") ||
         (!absl::StrContains(note, '\0') && absl::StrContains(note, "regent archive ") &&
          absl::StrContains(note, "to = "));
}

absl::StatusOr<SiteFile> ParseSiteFile(std::string_view text) {
  REGENT_ASSIGN_OR_RETURN(SiteFile site, ParseIncompleteSiteFile(text));
  REGENT_ASSIGN_OR_RETURN(site.place, CompletePlace(site.place));
  return site;
}

absl::StatusOr<SiteFile> ParseIncompleteSiteFile(std::string_view text) {
  if (text.size() > kSiteFileBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a site file has at most ", kSiteFileBytesMax >> 10, " KiB: check that this is the right file"));
  }
  const std::vector<std::string> lines = SiteLines(text);
  const std::string format(storage::kSiteFileFormat);
  auto line = std::ranges::find_if(lines, [&format](const std::string& one) { return IsHeaderLine(one, format); });
  if (line == lines.end()) {
    return absl::InvalidArgumentError("the first line is not \"" + format + "\": " +
                                      (BeginsLikeSiteFile(text)
                                           ? "if a later version of Regent wrote this site file, use that version"
                                           : "give the site file that \"regent archive start\" wrote"));
  }
  SiteFile site;
  std::set<std::string> seen;
  bool is_in_certificate = false;
  while (++line != lines.end()) {
    if (is_in_certificate || line->starts_with(kCertificateBegin)) {
      site.place.ca_certificates += *line;
      is_in_certificate = !line->ends_with(kCertificateEnd);
    } else if (HasSiteContent(*line) && !(seen.empty() && IsHeaderLine(*line, format)) &&
               !(seen.contains("key") && IsOfPasswordManager(*line))) {
      const absl::Status parsed = ParseSiteLine(*line, seen, site);
      if (!parsed.ok())
        return absl::InvalidArgumentError(AtLine(line - lines.begin() + 1, std::string(parsed.message())));
    }
  }
  if (is_in_certificate)
    return absl::InvalidArgumentError("a CA certificate lacks its END line: copy the whole site file again");
  for (const char* name : {"key", "to"}) {
    if (!seen.contains(name))
      return absl::InvalidArgumentError(
          absl::StrCat("the line \"", name, " = ...\" is missing: copy the whole site file again"));
  }
  return site;
}

}  // namespace regent::server
