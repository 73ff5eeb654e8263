#include "tests/sim/disks.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "storage/disk/layout.h"

namespace regent::sim {

Disks::Disks() {
  Erase(Which::kData);
  Erase(Which::kSystem);
}

void Disks::Erase(Which which) {
  (which == Which::kData ? data_ : system_) = std::make_unique<testing::MemoryDisk>();
  if (which == Which::kData) CHECK(data_->CreateFolder(storage::ParentOf(kDataDir)).ok());
  CHECK(of(which).CreateFolder(which == Which::kData ? kDataDir : kMemberFileDir).ok());
}

void Disks::Replace(Which which, const Disks& image) {
  (which == Which::kData ? data_ : system_) = image.of(which).AfterKill();
  Free(which);
}

void Disks::Unmount() {
  if (!std::exchange(is_mounted_, false)) return;
  std::swap(data_, hidden_);
  if (data_ == nullptr) Erase(Which::kData);
}

void Disks::Mount() {
  if (std::exchange(is_mounted_, true)) return;
  data_->Cover();
  std::swap(data_, hidden_);
}

std::shared_ptr<Disks> Disks::CopyBoth(const Copy& copy) const {
  auto after = std::make_shared<Disks>();
  after->data_ = copy(*data_);
  after->system_ = copy(*system_);
  if (hidden_ != nullptr) after->hidden_ = copy(*hidden_);
  after->is_mounted_ = is_mounted_;
  after->free_bytes_ = free_bytes_;
  return after;
}

std::shared_ptr<Disks> Disks::AfterKill() const { return CopyBoth(&testing::MemoryDisk::AfterKill); }

std::shared_ptr<Disks> Disks::AfterPowerLoss(std::mt19937_64& random) const {
  return CopyBoth([&random](const testing::MemoryDisk& disk) {
    return disk.AfterCrash([&random](const testing::UnsyncedPiece&) { return random() % 2 == 0; });
  });
}

std::shared_ptr<Disks> Disks::OnlySynced() const {
  return CopyBoth([](const testing::MemoryDisk& disk) {
    return disk.AfterCrash([](const testing::UnsyncedPiece&) { return false; });
  });
}

void Disks::Observe(const std::function<void()>& observer) {
  for (testing::MemoryDisk* disk : {data_.get(), system_.get()})
    disk->set_observer([observer](uint64_t) { observer(); });
}

std::vector<std::string> Disks::FilesBelow(const std::string& folder) {
  const absl::StatusOr<std::vector<std::string>> names = List(folder);
  if (!names.ok()) return Exists(folder).value_or(false) ? std::vector{folder} : std::vector<std::string>();
  std::vector<std::string> paths;
  for (const std::string& name : *names) {
    const std::vector<std::string> below = FilesBelow(layout::In(folder, name));
    paths.insert(paths.end(), below.begin(), below.end());
  }
  return paths;
}

absl::StatusOr<uint64_t> Disks::FreeBytes(const std::string& folder) {
  return std::min(free_bytes_, At(folder).FreeBytes(folder).value_or(0));
}

}  // namespace regent::sim
