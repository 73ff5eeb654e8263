// A bucket in memory whose objects a test can change.
#pragma once

#include <map>
#include <string>

#include "storage/archive/bucket.h"

namespace regent::storage {

struct MapBucket final : Bucket {
  absl::Status Put(const std::string& name, std::string_view bytes) override {
    objects[name] = bytes;
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Get(const std::string& name, size_t /*bytes_max*/) override {
    if (++gets > gets_max) return absl::UnavailableError("the bucket is gone");
    if (!objects.contains(name)) return absl::NotFoundError("no such object");
    return objects[name];
  }
  absl::StatusOr<ListedPage> List(const std::string& prefix, const std::string& after, size_t count_max) override {
    ListedPage page;
    for (auto one = objects.upper_bound(after); one != objects.end() && !page.has_more; ++one) {
      if (!one->first.starts_with(prefix)) continue;
      page.has_more = page.objects.size() == count_max;
      if (!page.has_more) page.objects.push_back({one->first, one->second.size()});
    }
    return page;
  }
  absl::Status Delete(const std::string& name) override {
    objects.erase(name);
    return absl::OkStatus();
  }
  std::optional<int64_t> answered_at() const override { return std::nullopt; }
  void Cancel() override {}

  std::map<std::string, std::string> objects;
  size_t gets = 0;
  size_t gets_max = SIZE_MAX;
};

}  // namespace regent::storage
