#include "server/base/bucket/credentials.h"

#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/base/config/saved_text.h"
#include "server/base/config/yaml_document.h"

namespace regent::server {
namespace {

struct Profile {
  BucketPlace place;
  BucketPlace problems;        // for each field, why its value cannot be used
  bool has_other_way = false;  // to get credentials
};
using Profiles = std::map<std::string, Profile>;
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

bool NamesOtherWay(const NamedValue& given) {
  const std::string_view name = std::string_view(given.name).substr(given.name.starts_with("aws") ? 3 : 0);
  return name.starts_with("sso") || name == "rolearn" || name == "credentialprocess" || name == "credentialsource" ||
         name == "webidentitytokenfile" || name == "loginsession";
}

// The console of MinIO writes either the address of the S3 API, or one of its own pages.
void TakeUrl(std::string_view url, Profile& profile) {
  const size_t path = url.find("/api/");
  profile.place.endpoint = url.substr(0, path);
  if (path != std::string_view::npos)
    profile.problems.endpoint = "the url is that of MinIO's console: give the address of its S3 API with --endpoint";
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
        profiles[profile].place.*field = TrimBlanks(entry.value->text);
      if (FoldedName(name) == "url" && profiles[profile].place.endpoint.empty())
        TakeUrl(TrimBlanks(entry.value->text), profiles[profile]);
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
      if (!row.secret_access_key.empty()) profiles.emplace(std::to_string(profiles.size()), Profile{row});
      continue;
    }
    columns.clear();
    for (const std::string& cell : cells) columns.push_back(CredentialField(FoldedName(cell)));
    has_header = std::count(columns.begin(), columns.end(), &BucketPlace::access_key_id) == 1 &&
                 std::count(columns.begin(), columns.end(), &BucketPlace::secret_access_key) == 1;
  }
  return profiles;
}

bool IsUpperCaseName(std::string_view text) {
  return !text.empty() && text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789") == std::string_view::npos;
}

// Empty: a shell would take `value`, too.
std::string ProblemOfValue(std::string_view line, const std::string& value) {
  const size_t separator = line.find_first_of("=:");
  const std::string_view written = TrimBlanks(line.substr(separator + 1)), name = line.substr(0, separator);
  const bool is_shell = line[separator] == '=' && IsUpperCaseName(name.substr(name.rfind(' ') + 1));
  const std::string_view text = value;
  const bool is_quoted = written.starts_with('\'') || written.starts_with('"');
  if (is_quoted && written.ends_with(written[0]) && text.contains(written[0]))
    return "the value has further quotes: write one name and one value in each line, without a comment";
  if (written.starts_with('\'')) return "";
  const bool is_expanded =
      absl::StrContains(value, "${") || absl::StrContains(value, "$(") || text.starts_with('`') ||
      text.starts_with("{{") || absl::StartsWithIgnoreCase(value, "$env:") ||
      (text.starts_with('$') && IsUpperCaseName(text.substr(1))) ||
      (is_shell && text.substr(0, text.size() - 1).find('$') != std::string_view::npos) ||
      (text.starts_with('%') && text.ends_with('%') && IsUpperCaseName(text.substr(1, text.size() - 2)));
  if (is_expanded) return "the value refers to a variable or a command: write the result, or put it in single quotes";
  if (!is_quoted && text.find('=', text.find(' ')) != std::string_view::npos)
    return "the line has several assignments: write one in each line";
  if (is_shell && !is_quoted && text.find_first_of(" \t;&|\\") != std::string_view::npos)
    return "a shell would end the value earlier: remove the rest, or put the value in single quotes";
  return "";
}

// Without what a shell would remove around NAME=VALUE.
std::string_view BareAssignment(std::string_view line) {
  const size_t equals = line.find('=');
  if (equals == std::string_view::npos || equals == 0) return line;
  if (absl::StartsWithIgnoreCase(std::string(line), "$env:")) line.remove_prefix(line.find(':') + 1);
  if (absl::StartsWithIgnoreCase(std::string(line), "set \""))
    return line.substr(0, std::max(line.rfind('"'), equals + 1));
  const bool is_shell = !line.contains(" =") || line.ends_with("\";") || line.ends_with("';");
  return is_shell && line.ends_with(';') ? line.substr(0, line.size() - 1) : line;
}

absl::StatusOr<Profiles> ProfilesOfAssignments(const std::vector<std::string>& lines) {
  Profiles profiles;
  Profile* profile = &profiles["default"];
  for (size_t i = 0; i < lines.size(); ++i) {
    const std::string_view line = BareAssignment(lines[i]);
    if (line.starts_with(';')) continue;
    if (line.starts_with('[')) {
      const std::string name = FoldedName(line.substr(0, line.find(']')));
      profile = &profiles[name == "profiledefault" ? "default" : name];
    }
    const std::optional<NamedValue> given = SplitNamedValue(line);
    if (!given) continue;
    if (given->name == "kind" && given->value == "Secret") {
      return absl::InvalidArgumentError("this is the manifest of a Secret: give a file with its decoded values");
    }
    profile->has_other_way |= NamesOtherWay(*given) && !given->value.empty();
    const PlaceField field = CredentialField(given->name);
    if (field == nullptr) continue;
    if (!(profile->place.*field).empty() && profile->place.*field != given->value) {
      return absl::InvalidArgumentError(
          AtLine(i + 1, "an earlier line gives another value for this: remove one of them"));
    }
    profile->place.*field = given->value;
    const std::string problem = ProblemOfValue(line, given->value);
    if (!problem.empty()) profile->problems.*field = AtLine(i + 1, problem);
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
  std::erase_if(profiles, [](const auto& one) {
    return one.second.place.access_key_id.empty() && !(one.first == "default" && one.second.has_other_way);
  });
  if (profiles.empty()) {
    return absl::InvalidArgumentError(
        "found no access key ID: write the two lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..., or give the "
        "CSV or JSON file from the provider's console");
  }
  if (profiles.size() > 1 && !profiles.contains("default")) {
    return absl::InvalidArgumentError(
        "found several access keys, and no profile [default]: copy the right one to a file of its own");
  }
  const Profile& chosen = profiles.size() > 1 ? profiles["default"] : profiles.begin()->second;
  if (chosen.has_other_way) {
    return absl::InvalidArgumentError(
        "the profile gets its credentials by SSO, a role or a program, which Regent cannot use: give a file with only "
        "the access key for the archive");
  }
  BucketPlace taken = place;
  for (const PlaceField field : {&BucketPlace::access_key_id, &BucketPlace::secret_access_key,
                                 &BucketPlace::session_token, &BucketPlace::region, &BucketPlace::endpoint}) {
    if ((field == &BucketPlace::region || field == &BucketPlace::endpoint) && !(place.*field).empty()) continue;
    if (!(chosen.problems.*field).empty()) return absl::InvalidArgumentError(chosen.problems.*field);
    taken.*field = chosen.place.*field;
  }
  if (taken.secret_access_key.empty()) {
    return absl::InvalidArgumentError("found an access key ID without its secret: add AWS_SECRET_ACCESS_KEY=...");
  }
  place = std::move(taken);
  return absl::OkStatus();
}

}  // namespace regent::server
