#include "server/healing/witness/bucket_line.h"

namespace regent::server {

std::shared_ptr<storage::Bucket> BucketLine::Open(const std::string& access) {
  if (loop_ == nullptr) loop_ = options_.new_loop(name_);
  if (buckets_.empty() || access != access_) {
    access_ = access;
    std::erase_if(buckets_, [](const std::shared_ptr<storage::Bucket>& bucket) { return bucket.use_count() == 1; });
    buckets_.emplace_back(options_.open_bucket(access));
  }
  return buckets_.back();
}

void BucketLine::Stop() {
  for (const std::shared_ptr<storage::Bucket>& bucket : buckets_) bucket->Cancel();
  if (loop_ != nullptr) loop_->Stop();
}

}  // namespace regent::server
