#include "server/restore/source_file.h"

#include <minizip/unzip.h>
#include <unistd.h>
#include <zlib.h>

#include <array>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/contract/status_macros.h"

namespace regent::server {
namespace {

constexpr size_t kUnpackBytes = 1 << 20;
constexpr uint64_t kFreeAfterUnpacking = 64 << 20;

bool HasAt(std::string_view bytes, size_t offset, std::string_view magic) {
  return bytes.size() >= offset && bytes.substr(offset).starts_with(magic);
}

using ReadPiece = absl::FunctionRef<absl::StatusOr<size_t>(std::span<char>)>;

absl::Status CopySnapshot(ReadPiece read, storage::File& to, uint64_t free_bytes) {
  constexpr size_t kBoltMagicAt = 16;
  std::vector<char> buffer(kUnpackBytes);
  for (uint64_t offset = 0;;) {
    REGENT_ASSIGN_OR_RETURN(const size_t size, read(buffer));
    const std::string_view piece(buffer.data(), size);
    if (offset == 0 && !HasAt(piece, kBoltMagicAt, "\xed\xda\x0c\xed"))
      return absl::DataLossError("it contains no snapshot of etcd. If it contains a database of kine, unpack it first");
    if (size == 0) return absl::OkStatus();
    if (offset + size + kFreeAfterUnpacking > free_bytes) {
      return absl::ResourceExhaustedError("the unpacked snapshot needs more than the " +
                                          std::to_string(free_bytes >> 20) +
                                          " MiB of free space on the disk of the data directory");
    }
    REGENT_RETURN_IF_ERROR(to.WriteAt(offset, piece));
    offset += size;
  }
}

absl::Status Unzip(const std::string& path, storage::File& to, uint64_t free_bytes) {
  const std::unique_ptr<void, int (*)(unzFile)> zip(unzOpen64(path.c_str()), unzClose);
  unz_global_info64 about{};
  if (zip == nullptr || unzGetGlobalInfo64(zip.get(), &about) != UNZ_OK)
    return absl::DataLossError("its list of files is missing");
  if (about.number_entry != 1)
    return absl::DataLossError("it has " + std::to_string(about.number_entry) + " files instead of one");
  if (unzOpenCurrentFile(zip.get()) != UNZ_OK) return absl::DataLossError("its file cannot be unpacked");
  const auto read = [&zip](std::span<char> buffer) -> absl::StatusOr<size_t> {
    const int size = unzReadCurrentFile(zip.get(), buffer.data(), static_cast<unsigned>(buffer.size()));
    if (size < 0) return absl::DataLossError("its file cannot be unpacked");
    return static_cast<size_t>(size);
  };
  REGENT_RETURN_IF_ERROR(CopySnapshot(read, to, free_bytes));
  return unzCloseCurrentFile(zip.get()) == UNZ_OK ? absl::OkStatus() : absl::DataLossError("its checksum is wrong");
}

}  // namespace

GzipReader::GzipReader(const std::string& path) : file_(gzopen(path.c_str(), "rbe"), gzclose) {}

bool GzipReader::is_compressed() const { return file_ != nullptr && gzdirect(file_.get()) == 0; }

absl::StatusOr<size_t> GzipReader::Read(std::span<char> buffer) {
  if (file_ == nullptr) return absl::DataLossError("it cannot be opened");
  const int size = gzread(file_.get(), buffer.data(), static_cast<unsigned>(buffer.size()));
  int error = Z_OK;
  gzerror(file_.get(), &error);
  if (size >= 0 && error == Z_OK) return static_cast<size_t>(size);
  return absl::DataLossError(error == Z_BUF_ERROR ? "it ends too early" : "it cannot be unpacked");
}

SourceKind KindOfSource(const std::string& path) {
  constexpr size_t kTarMagicAt = 257;
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return SourceKind::kSnapshot;
  GzipReader reader(path);
  std::array<char, 512> buffer{};
  reader.Read(buffer).IgnoreError();  // reading the whole file reports it
  const std::string_view head(buffer.data(), buffer.size());
  if (HasAt(head, kTarMagicAt, "ustar")) return SourceKind::kMicroK8s;
  if (reader.is_compressed()) return SourceKind::kGzippedSnapshot;
  if (head.starts_with("PK\3\4")) return SourceKind::kZippedSnapshot;
  return head.starts_with("SQLite format 3") ? SourceKind::kKine : SourceKind::kSnapshot;
}

absl::StatusOr<std::unique_ptr<storage::File>> UnpackSnapshot(const std::string& path, SourceKind kind,
                                                              storage::Files& files, const std::string& data_dir) {
  std::error_code ignored;
  std::filesystem::path folder = std::filesystem::absolute(data_dir, ignored);
  while (folder.has_relative_path() && !std::filesystem::is_directory(folder, ignored)) folder = folder.parent_path();
  REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files.FreeBytes(folder));
  const std::string name = folder / (".regent-unpacked-" + std::to_string(getpid()));
  REGENT_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, files.Open(name, storage::OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(files.Remove(name));
  if (kind == SourceKind::kZippedSnapshot) {
    REGENT_RETURN_IF_ERROR(Unzip(path, *file, free_bytes));
    return file;
  }
  GzipReader reader(path);
  REGENT_RETURN_IF_ERROR(
      CopySnapshot([&reader](std::span<char> buffer) { return reader.Read(buffer); }, *file, free_bytes));
  return file;
}

}  // namespace regent::server
