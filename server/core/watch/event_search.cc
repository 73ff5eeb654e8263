#include "server/core/watch/event_search.h"

#include <algorithm>
#include <string>

#include "absl/status/statusor.h"
#include "server/core/watch/watch_matcher.h"

namespace regent::server {

void FindNextEvents(const storage::View& view, size_t rows, std::vector<SoughtEvent>& sought) {
  if (sought.empty()) return;
  WatchMatcher matcher;
  std::vector<Watcher> seekers(sought.size());  // their serial is the position in `sought`
  for (size_t i = 0; i < sought.size(); ++i) {
    seekers[i].serial = i;
    seekers[i].interest = sought[i].interest;
    matcher.Add(seekers[i]);
  }
  const auto lowest = std::min_element(sought.begin(), sought.end(),
                                       [](const SoughtEvent& a, const SoughtEvent& b) { return a.next < b.next; });
  std::string name;
  std::vector<Watcher*> hits;
  const absl::StatusOr<api::Revision> end =
      view.VisitEventKeys(lowest->next, rows, [&](api::Revision revision, std::string_view key) {
        name.assign(key);
        matcher.Match(name, [&](Watcher& seeker) {
          if (revision >= sought[seeker.serial].next) hits.push_back(&seeker);
        });
        for (Watcher* const hit : hits) {
          sought[hit->serial].next = revision;
          sought[hit->serial].found = true;
          matcher.Remove(*hit);
        }
        hits.clear();
        return matcher.size() > 0;
      });
  if (!end.ok()) return;
  for (SoughtEvent& one : sought) {
    if (!one.found) one.next = std::max(one.next, *end);
  }
}

}  // namespace regent::server
