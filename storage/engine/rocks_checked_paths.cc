#include "storage/engine/rocks_checked_paths.h"

#include <string>
#include <utility>

#include "rocksdb/file_system.h"

namespace regent::storage {
namespace {

class CheckedPaths final : public rocksdb::FileSystemWrapper {
 public:
  CheckedPaths(const std::shared_ptr<rocksdb::FileSystem>& base, std::function<absl::Status()> check)
      : FileSystemWrapper(base), check_(std::move(check)) {}
  const char* Name() const override { return "regent.CheckedPaths"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    return IfInPlace([&] { return target()->NewWritableFile(path, options, file, context); });
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override {
    return IfInPlace([&] { return target()->NewRandomAccessFile(path, options, file, context); });
  }
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    return IfInPlace([&] { return target()->RenameFile(from, to, options, context); });
  }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    return IfInPlace([&] { return target()->DeleteFile(path, options, context); });
  }

 private:
  template <typename Call>
  rocksdb::IOStatus IfInPlace(Call call) const {
    const absl::Status checked = check_();
    return checked.ok() ? call() : rocksdb::IOStatus::IOError(std::string(checked.message()));
  }

  const std::function<absl::Status()> check_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> WithCheckedPaths(rocksdb::Env& base, std::function<absl::Status()> check) {
  return rocksdb::NewCompositeEnv(std::make_shared<CheckedPaths>(base.GetFileSystem(), std::move(check)));
}

}  // namespace regent::storage
