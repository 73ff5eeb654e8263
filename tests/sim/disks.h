// The two disks of a simulated machine. One has the data directory, the other --member-file-dir.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "tests/support/memory_disk.h"

namespace regent::sim {

inline constexpr char kDataDir[] = "/data/regent";
inline constexpr char kMemberFileDir[] = "/system";

class Disks final : public storage::Files {
 public:
  enum class Which : uint8_t { kData, kSystem };
  static constexpr uint64_t kFreeBytesDefault = uint64_t{100} << 30;

  Disks();

  // Copies, as the next process finds them.
  std::shared_ptr<Disks> AfterKill() const;
  std::shared_ptr<Disks> AfterPowerLoss(std::mt19937_64& random) const;
  std::shared_ptr<Disks> OnlySynced() const;

  // REQUIRES: no process uses the disks.
  void Erase(Which which);
  void Replace(Which which, const Disks& image);

  // The data directory is a mount point. Unmount shows the directory below it, with whatever a process has left there before.
  // REQUIRES for Unmount: no process uses the disks.
  void Unmount();
  void Mount();
  bool is_mounted() const { return is_mounted_; }

  void Fill(Which which, uint64_t bytes_left) { of(which).set_capacity(of(which).bytes_used() + bytes_left); }
  void Free(Which which) { of(which).set_capacity(UINT64_MAX); }
  // What FreeBytes says of a disk that was not filled.
  void set_free_bytes(uint64_t bytes) { free_bytes_ = bytes; }

  // `observer` is called after each call that changes a disk.
  void Observe(const std::function<void()>& observer);
  testing::MemoryDisk& of(Which which) const { return which == Which::kData ? *data_ : *system_; }
  std::vector<std::string> FilesBelow(const std::string& folder);  // their paths

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override {
    return At(path).Open(path, mode);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override { return At(from).Rename(from, to); }
  absl::Status Remove(const std::string& path) override { return At(path).Remove(path); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override { return At(folder).List(folder); }
  absl::StatusOr<bool> Exists(const std::string& path) override { return At(path).Exists(path); }
  absl::Status CreateFolder(const std::string& folder) override { return At(folder).CreateFolder(folder); }
  absl::Status RemoveEmptyFolder(const std::string& folder) override { return At(folder).RemoveEmptyFolder(folder); }
  absl::Status SyncFolder(const std::string& folder) override { return At(folder).SyncFolder(folder); }
  absl::StatusOr<uint64_t> FreeBytes(const std::string& folder) override;
  absl::StatusOr<std::unique_ptr<storage::FileLock>> Lock(const std::string& path) override {
    return At(path).Lock(path);
  }

 private:
  using Copy = std::function<std::unique_ptr<testing::MemoryDisk>(const testing::MemoryDisk&)>;

  std::shared_ptr<Disks> CopyBoth(const Copy& copy) const;
  testing::MemoryDisk& At(const std::string& path) const {
    return path.starts_with(kMemberFileDir) ? *system_ : *data_;
  }

  std::unique_ptr<testing::MemoryDisk> data_, system_;
  std::unique_ptr<testing::MemoryDisk>
      hidden_;  // the side of the mount point that is not visible; null: never unmounted
  bool is_mounted_ = true;
  uint64_t free_bytes_ = kFreeBytesDefault;
};

}  // namespace regent::sim
