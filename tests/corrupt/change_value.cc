// change_value DATA_DIR KEY VALUE
//
// Changes the newest value of a key in the store of a stopped member, as a failing disk or a bug could, and nothing else.
// VALUE must be as long as the old value, because the store counts its bytes.
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "storage/disk/data_folder.h"
#include "storage/disk/posix_files.h"
#include "storage/engine/keys.h"
#include "storage/engine/rocks_engine.h"

namespace regent::testing {
namespace {

absl::StatusOr<std::string> ChangeValue(const std::string& rest, const std::string& value) {
  REGENT_ASSIGN_OR_RETURN(const api::KeyValueRest old, api::DecodeKeyValueRest(rest));
  if (old.value.size() != value.size()) return absl::InvalidArgumentError("the values differ in length");
  return api::EncodeKeyValueRest(old.create_revision, old.mod_revision, old.version, value, old.lease);
}

absl::Status Run(const std::string& data_dir, const std::string& key, const std::string& value) {
  storage::ReadOnlyPosixFiles files;
  std::vector<std::string> damage;
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::DataFolder> folder,
                          storage::DataFolder::OpenToLook(files, {.data_dir = data_dir}, &damage));
  REGENT_ASSIGN_OR_RETURN(const std::shared_ptr<storage::Engine> engine,
                          storage::OpenRocksEngine(folder->store_path(), folder->store_generation(),
                                                   {.memory_bytes = 4 << 20, .background_threads = 1}));
  const std::string prefix = storage::KeyPrefix(key);
  storage::Batch batch;
  {
    const auto newest = engine->Iterate(storage::AfterKeyPrefix(prefix), storage::Scope::kRange);
    newest->Seek(prefix);
    if (!newest->Valid() || newest->value().empty()) return absl::NotFoundError("the key does not exist");
    REGENT_ASSIGN_OR_RETURN(const std::string changed, ChangeValue(std::string(newest->value()), value));
    batch.Put(newest->row(), changed);
  }
  engine->Write(batch);
  return engine->Flush();
}

int Main(int argc, char** argv) {
  if (argc != 4) {
    std::fprintf(stderr, "usage: change_value DATA_DIR KEY VALUE\n");
    return 2;
  }
  const absl::Status changed = Run(argv[1], argv[2], argv[3]);
  if (changed.ok()) return EXIT_SUCCESS;
  std::fprintf(stderr, "change_value: %s\n", changed.ToString().c_str());
  return EXIT_FAILURE;
}

}  // namespace
}  // namespace regent::testing

int main(int argc, char** argv) { return regent::testing::Main(argc, argv); }
