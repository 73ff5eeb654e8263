#include "server/bucket/credentials.h"

#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/bucket/saved_text.h"
#include "server/config/yaml_document.h"

namespace regent::server {
namespace {

using Profiles = std::map<std::string, BucketPlace>;
using PlaceField = std::string BucketPlace::*;

// Null for other names.
PlaceField CredentialField(std::string_view folded) {
  for (const std::string_view prefix : {"export", "declarex", "set", "aws", "minio", "s3"}) {
    if (folded.starts_with(prefix)) folded.remove_prefix(prefix.size());
  }
  if (folded == "accesskeyid" || folded == "accesskey" || folded == "rootuser") return &BucketPlace::access_key_id;
  if (folded == "secretaccesskey" || folded == "secretkey" || folded == "rootpassword")
    return &BucketPlace::secret_access_key;
  if (folded == "sessiontoken" || folded == "securitytoken") return &BucketPlace::session_token;
  if (folded == "region" || folded == "defaultregion") return &BucketPlace::region;
  if (folded == "endpoint" || folded == "endpointurl" || folded == "endpointurls3" || folded == "hostbase")
    return &BucketPlace::endpoint;
  return nullptr;
}

// JSON is a subset of YAML.
absl::StatusOr<Profiles> ProfilesOfJson(const std::string& text) {
  const absl::StatusOr<YamlDocument> document = ReadYamlDocument(text);
  if (!document.ok())
    return absl::InvalidArgumentError("the JSON is malformed or incomplete: download the credentials again");
  Profiles profiles;
  for (const auto& node : document->nodes) {
    const std::string profile = std::to_string(profiles.size());
    for (const auto& [name, entry] : node->entries) {
      const PlaceField field = CredentialField(FoldedName(name));
      if (field != nullptr && entry.value->kind != YamlKind::kNull)
        profiles[profile].*field = TrimBlanks(entry.value->text);
    }
  }
  return profiles;
}

std::vector<std::string> CsvCells(const std::string& line, char separator) {
  std::vector<std::string> cells(1);
  bool is_quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] == '"') {
      if (!is_quoted && i > 0 && line[i - 1] == '"') cells.back() += '"';
      is_quoted = !is_quoted;
    } else if (line[i] == separator && !is_quoted) {
      cells.emplace_back();
    } else {
      cells.back() += line[i];
    }
  }
  return cells;
}

// Empty if no line is a header.
Profiles ProfilesOfCsv(const std::vector<std::string>& lines, char separator) {
  Profiles profiles;
  std::vector<PlaceField> columns;
  bool has_header = false;
  for (const std::string& line : lines) {
    const std::vector<std::string> cells = CsvCells(line, separator);
    if (has_header) {
      BucketPlace row;
      for (size_t i = 0; i < std::min(cells.size(), columns.size()); ++i) {
        if (columns[i] != nullptr) row.*columns[i] = TrimBlanks(cells[i]);
      }
      if (!row.secret_access_key.empty()) profiles.emplace(std::to_string(profiles.size()), row);
      continue;
    }
    columns.clear();
    for (const std::string& cell : cells) columns.push_back(CredentialField(FoldedName(cell)));
    has_header = std::count(columns.begin(), columns.end(), &BucketPlace::access_key_id) == 1 &&
                 std::count(columns.begin(), columns.end(), &BucketPlace::secret_access_key) == 1;
  }
  return profiles;
}

absl::StatusOr<Profiles> ProfilesOfAssignments(const std::vector<std::string>& lines) {
  Profiles profiles;
  BucketPlace* profile = &profiles["default"];
  for (size_t i = 0; i < lines.size(); ++i) {
    std::string_view line = lines[i];
    if (line.starts_with(';')) continue;
    if (line.starts_with('[')) profile = &profiles[FoldedName(line.substr(0, line.find(']')))];
    if (absl::StartsWithIgnoreCase(lines[i], "$env:")) line.remove_prefix(line.find(':') + 1);
    const std::optional<NamedValue> given = SplitNamedValue(line);
    if (!given) continue;
    if (given->name == "kind" && given->value == "Secret") {
      return absl::InvalidArgumentError("this is the manifest of a Secret: give a file with its decoded values");
    }
    const PlaceField field = CredentialField(given->name);
    if (field == nullptr) continue;
    if (!(profile->*field).empty() && profile->*field != given->value) {
      return absl::InvalidArgumentError(
          AtLine(i + 1, "an earlier line gives another value for this: remove one of them"));
    }
    profile->*field = given->value;
  }
  return profiles;
}

absl::StatusOr<Profiles> ProfilesOf(std::vector<std::string> lines) {
  for (std::string& line : lines) {
    if (line.starts_with('#') || line.starts_with("//") || line.starts_with("```")) line.clear();
  }
  const std::string joined = absl::StrJoin(lines, "\n");
  const size_t first = joined.find_first_not_of("[ \n");
  if (first != std::string::npos && joined[first] == '{') return ProfilesOfJson(joined);
  for (const char separator : {',', ';', '\t', '|'}) {
    if (Profiles rows = ProfilesOfCsv(lines, separator); !rows.empty()) return rows;
  }
  return ProfilesOfAssignments(lines);
}

}  // namespace

absl::Status ParseCredentials(std::string_view text, BucketPlace& place) {
  REGENT_ASSIGN_OR_RETURN(Profiles profiles, ProfilesOf(SavedLines(text)));
  std::erase_if(profiles, [](const auto& profile) { return profile.second.access_key_id.empty(); });
  if (profiles.empty()) {
    return absl::InvalidArgumentError(
        "found no access key ID: write the two lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..., or give the "
        "CSV or JSON file from the provider's console");
  }
  if (profiles.size() > 1 && !profiles.contains("default")) {
    return absl::InvalidArgumentError(
        "found several access keys, and no profile [default]: copy the right one to a file of its own");
  }
  const BucketPlace& chosen = profiles.size() > 1 ? profiles["default"] : profiles.begin()->second;
  if (chosen.secret_access_key.empty()) {
    return absl::InvalidArgumentError("found an access key ID without its secret: add AWS_SECRET_ACCESS_KEY=...");
  }
  place.access_key_id = chosen.access_key_id;
  place.secret_access_key = chosen.secret_access_key;
  place.session_token = chosen.session_token;
  if (place.region.empty()) place.region = chosen.region;
  if (place.endpoint.empty()) place.endpoint = chosen.endpoint;
  return absl::OkStatus();
}

}  // namespace regent::server
