#include "server/admin/listing_endpoints.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/admin/control_endpoints.h"
#include "server/admin/describe.h"
#include "server/admin/setting_values.h"
#include "server/admin/status_part.h"
#include "server/admin/upgrade_text.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"
#include "server/core/membership/join_rules.h"
#include "storage/cluster/admissions.h"

namespace regent::server {

void ListingEndpoints::AddTo(Routes& routes) {
  routes.Add(
      {"GET", "/get", HandleWithStatus(control_, loop_, std::bind_front(&ListingEndpoints::ListSettings, this))});
  routes.Add(
      {"GET", "/token/list", HandleWithStatus(control_, loop_, std::bind_front(&ListingEndpoints::ListTokens, this))});
}

HttpResponse ListingEndpoints::ListSettings(const HttpRequest& request, const ClusterStatus& status) const {
  const std::shared_ptr<const ClusterView> view = view_();
  const std::string wanted(request.Query("name"));
  std::string text;
  JsonObject json;
  std::vector<std::string> names;
  std::vector<std::pair<std::string, std::string>> settings = SettingsInEffect(view->settings, view->healing);
  const storage::UpgradeChoice::Kind upgrade = view->upgrade.choice.AppliedTo(view->format.number + 1);
  if (upgrade != storage::UpgradeChoice::Kind::kWait || wanted == "upgrade")
    settings.emplace_back("upgrade", UpgradeChoiceName(upgrade));
  for (const auto& [name, value] : settings) {
    if (name == wanted)
      return AnswerWith(request, status,
                        {.text = Printable(value) + "\n", .json = JsonObject().Text(name, value).Take()});
    names.push_back(name);
    absl::StrAppend(&text, name, "=", Printable(value), "\n");
    json.Text(name, value);
  }
  if (wanted == storage::kStandbysSetting)
    return Answer({kExitNot, "standbys is not set, so every node that joins holds the data"});
  if (wanted == "name" || wanted == "fleet")
    return AnswerWith(request, status, {.text = "\n", .json = JsonObject().Text(wanted, "").Take()});
  if (!wanted.empty()) {
    for (const char* unset : {"standbys", "name", "fleet", "upgrade"}) {
      if (std::ranges::count(names, unset) == 0) names.emplace_back(unset);
    }
    return Answer(
        {kExitNoAnswer, "there is no setting \"" + wanted + "\"; the settings are " + ListText(names, "and")});
  }
  std::vector<std::string> zones;
  for (const auto& [id, node] : view->settings.nodes) {
    if (node.operator_zone.empty()) continue;
    absl::StrAppend(&text, ArgumentFor(status, id), " zone=", Printable(node.operator_zone), "\n");
    zones.push_back(JsonString(ArgumentFor(status, id)) + ":" + JsonString(node.operator_zone));
  }
  return AnswerWith(request, status,
                    {.text = text, .json = json.Json("zones", "{" + absl::StrJoin(zones, ",") + "}").Take()});
}

HttpResponse ListingEndpoints::ListTokens(const HttpRequest& request, const ClusterStatus& status) const {
  const std::shared_ptr<const ClusterView> view = view_();
  const storage::KnownClusterFile& file = view->settings.cluster_file;
  std::vector<api::Admission> tokens = view->admissions;
  std::erase_if(tokens, [now = static_cast<int64_t>(unix_seconds_())](const api::Admission& one) {
    return !IsTokenWithUsesLeft(one) || one.expires <= now;
  });
  std::ranges::stable_sort(tokens, {}, &api::Admission::expires);
  std::string text = tokens.empty() && !file.is_valid() ? "There is no valid join token. regent token creates one.\n"
                                                        : "ID        EXPIRES               USES LEFT\n";
  std::vector<std::string> objects;
  for (const api::Admission& token : tokens) {
    const std::string id = storage::TokenId(token.hash);
    const uint64_t uses = token.uses == api::kAnyNumberOfUses ? 0 : token.uses;
    absl::StrAppend(&text, id, "  ", TimeText(token.expires), "  ", uses == 0 ? "any" : std::to_string(uses), "\n");
    objects.push_back(JsonObject().Text("id", id).Number("expires", token.expires).Number("uses", uses).Take());
  }
  if (file.is_valid()) {
    const std::string id = storage::TokenId(file.hash);
    absl::StrAppend(&text, id, "  never (cluster file)  any\n");
    objects.push_back(JsonObject().Text("id", id).Number("expires", 0).Number("uses", 0).Take());
  }
  return AnswerWith(request, status, {.text = text, .json = "[" + absl::StrJoin(objects, ",") + "]"});
}

}  // namespace regent::server
