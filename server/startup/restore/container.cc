#include "server/startup/restore/container.h"

#include <archive.h>
#include <archive_entry.h>
#include <minizip/unzip.h>
#include <sys/stat.h>
#include <zlib.h>

#include <algorithm>
#include <climits>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include "api/contract/status_macros.h"
#include "storage/disk/layout.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr size_t kTarBlockBytes = 512;
constexpr size_t kUnpackBytes = 1 << 20;
constexpr uint64_t kFreeAfterUnpacking = 64 << 20;

bool IsTar(std::string_view head) {
  constexpr size_t kMagicAt = 257;
  return head.size() > kMagicAt && head.substr(kMagicAt).starts_with("ustar");
}

bool IsZip(std::string_view head) { return head.starts_with("PK\3\4") || head.starts_with("PK\5\6"); }

std::string UnsupportedCompression(std::string_view head) {
  if (IsTar(head)) return "";
  if (head.starts_with("\3757zXZ")) return "xz";
  if (head.starts_with("\x28\xb5\x2f\xfd")) return "zstd";
  if (head.starts_with("7z\xbc\xaf")) return "7-Zip";
  return head.starts_with("BZh") ? "bzip2" : "";
}

// Reads a file, and decompresses it if it has gzip's format. libarchive's own gzip filter ignores the checksum.
class GzipReader {
 public:
  explicit GzipReader(const std::string& path) : file_(gzopen(path.c_str(), "rbe"), gzclose) {}

  absl::StatusOr<size_t> operator()(std::span<char> buffer) const {
    if (file_ == nullptr) return absl::DataLossError("it cannot be opened");
    const int size = gzread(file_.get(), buffer.data(), static_cast<unsigned>(buffer.size()));
    int error = Z_OK;
    gzerror(file_.get(), &error);
    if (size >= 0 && error == Z_OK) return static_cast<size_t>(size);
    return absl::DataLossError(error == Z_BUF_ERROR ? "it ends too early" : "it cannot be unpacked");
  }

 private:
  std::unique_ptr<gzFile_s, int (*)(gzFile_s*)> file_;
};

class TarReader {
 public:
  explicit TarReader(const std::string& path) : gzip_(path) {}

  absl::Status ForEach(VisitFile visit) {
    archive_read_support_format_tar(tar_.get());
    if (archive_read_open(tar_.get(), this, nullptr, Fill, nullptr) != ARCHIVE_OK) return Error();
    archive_entry* entry = nullptr;
    for (int next = 0; (next = archive_read_next_header(tar_.get(), &entry)) != ARCHIVE_EOF;) {
      if (next != ARCHIVE_OK && next != ARCHIVE_WARN) return Error();
      if (archive_entry_filetype(entry) != AE_IFDIR) REGENT_RETURN_IF_ERROR(Visit(entry, visit));
    }
    // libarchive accepts an archive that is cut between two files, and so has no end mark.
    if (archive_filter_bytes(tar_.get(), 0) == archive_read_header_position(tar_.get()))
      return absl::DataLossError("it ends too early");
    // gzip's checksum comes after the end of the tar file.
    for (size_t size = 1; size > 0;) {
      REGENT_ASSIGN_OR_RETURN(size, gzip_(buffer_));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Visit(archive_entry* entry, VisitFile visit) {
    const auto read = [this](std::span<char> buffer) -> absl::StatusOr<size_t> {
      const la_ssize_t size = archive_read_data(tar_.get(), buffer.data(), buffer.size());
      if (size < 0) return Error();
      return static_cast<size_t>(size);
    };
    const char* const name = archive_entry_pathname(entry);
    return visit({.name = name == nullptr ? "" : name,
                  .is_regular = archive_entry_filetype(entry) == AE_IFREG && archive_entry_hardlink(entry) == nullptr,
                  .bytes = static_cast<uint64_t>(archive_entry_size(entry)),
                  .read = read});
  }

  static la_ssize_t Fill(archive* /*tar*/, void* self, const void** bytes) {
    auto& reader = *static_cast<TarReader*>(self);
    const absl::StatusOr<size_t> size = reader.gzip_(reader.buffer_);
    reader.gzip_error_.Update(size.status());
    *bytes = reader.buffer_.data();
    return size.ok() ? static_cast<la_ssize_t>(*size) : -1;
  }

  absl::Status Error() const {
    const char* const text = archive_error_string(tar_.get());
    return gzip_error_.ok() ? absl::DataLossError(text == nullptr ? "it ends too early" : text) : gzip_error_;
  }

  const GzipReader gzip_;
  std::vector<char> buffer_ = std::vector<char>(1 << 16);
  absl::Status gzip_error_;
  const std::unique_ptr<archive, int (*)(archive*)> tar_{archive_read_new(), archive_read_free};
};

absl::Status VisitZipEntry(unzFile zip, VisitFile visit) {
  unz_file_info64 about{};
  std::string name(PATH_MAX + 1, '\0');
  if (unzGetCurrentFileInfo64(zip, &about, name.data(), PATH_MAX, nullptr, 0, nullptr, 0) != UNZ_OK)
    return absl::DataLossError("its list of files cannot be read");
  name.resize(name.find('\0'));
  std::ranges::replace(name, '\\', '/');  // as some programs for Windows write it
  if (name.ends_with('/')) return absl::OkStatus();
  if ((about.flag & 1) != 0) return absl::InvalidArgumentError("it is encrypted. Unpack it first");
  if (about.compression_method != 0 && about.compression_method != Z_DEFLATED)
    return absl::InvalidArgumentError("it is compressed with another method than deflate. Unpack it first");
  if (unzOpenCurrentFile(zip) != UNZ_OK) return absl::DataLossError(name + " cannot be unpacked");
  // minizip 1.1 does not read the sizes of the ZIP64 format. It then stops at 4 GiB, and skips the checksum of a smaller file.
  const bool has_size = about.uncompressed_size != UINT32_MAX;
  const auto failure = [&](const std::string& damage) {
    return has_size ? absl::DataLossError(damage)
                    : absl::InvalidArgumentError(
                          name + " is damaged, or in the format for files above 4 GiB. Unpack it first");
  };
  uLong checksum = 0;
  const auto read = [&](std::span<char> buffer) -> absl::StatusOr<size_t> {
    const int size = unzReadCurrentFile(zip, buffer.data(), static_cast<unsigned>(buffer.size()));
    if (size < 0) return failure(name + " cannot be unpacked");
    checksum = crc32(checksum, reinterpret_cast<const Bytef*>(buffer.data()), static_cast<uInt>(size));
    if (std::cmp_equal(size, buffer.size()) || checksum == about.crc) return static_cast<size_t>(size);
    return failure("the checksum of " + name + " is wrong");
  };
  REGENT_RETURN_IF_ERROR(visit({.name = name,
                                .is_regular = !S_ISLNK(about.external_fa >> 16),
                                .bytes = has_size ? about.uncompressed_size : 0,
                                .read = read}));
  if (unzCloseCurrentFile(zip) != UNZ_OK) return absl::DataLossError("the checksum of " + name + " is wrong");
  return absl::OkStatus();
}

absl::Status ForEachInZip(const std::string& path, VisitFile visit) {
  const std::unique_ptr<void, int (*)(unzFile)> zip(unzOpen64(path.c_str()), unzClose);
  unz_global_info64 about{};
  if (zip == nullptr || unzGetGlobalInfo64(zip.get(), &about) != UNZ_OK)
    return absl::DataLossError("its list of files is missing");
  for (uint64_t i = 0; i < about.number_entry; ++i) {
    if (i > 0 && unzGoToNextFile(zip.get()) != UNZ_OK) return absl::DataLossError("its list of files cannot be read");
    REGENT_RETURN_IF_ERROR(VisitZipEntry(zip.get(), visit));
  }
  return absl::OkStatus();
}

absl::Status VisitPlainFile(const std::string& path, const std::string& name, VisitFile visit) {
  std::unique_ptr<storage::File> file;
  uint64_t offset = 0;
  const auto read = [&](std::span<char> buffer) -> absl::StatusOr<size_t> {
    if (file == nullptr) {
      REGENT_ASSIGN_OR_RETURN(file, storage::ReadOnlyPosixFiles().Open(path, storage::OpenMode::kExisting));
    }
    REGENT_ASSIGN_OR_RETURN(const size_t size, file->ReadAt(offset, buffer.data(), buffer.size()));
    offset += size;
    return size;
  };
  std::error_code ignored;
  return visit({.name = name, .is_regular = std::filesystem::is_regular_file(path, ignored), .read = read});
}

// Links to files are followed. Links to directories are not, because they may form loops.
absl::Status ForEachInDirectory(const std::filesystem::path& top, const std::filesystem::path& inner, VisitFile visit) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, storage::ReadOnlyPosixFiles().List(top / inner));
  for (const std::string& name : names) {
    if (name == layout::kLostAndFound || name == layout::kRestoring) continue;
    const std::filesystem::path path = top / inner / name;
    std::error_code ignored;
    const bool is_directory = std::filesystem::is_directory(std::filesystem::symlink_status(path, ignored));
    REGENT_RETURN_IF_ERROR(is_directory ? ForEachInDirectory(top, inner / name, visit)
                                        : VisitPlainFile(path, inner / name, visit));
  }
  return absl::OkStatus();
}

// The names are as the container has them.
absl::Status ForEachEntry(const std::string& path, VisitFile visit) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return ForEachInDirectory(path, "", visit);
  REGENT_ASSIGN_OR_RETURN(const std::string head, ReadHeadOfFile(path));
  if (IsZip(head)) return ForEachInZip(path, visit);
  if (const std::string method = UnsupportedCompression(head); !method.empty())
    return absl::InvalidArgumentError("it is compressed with " + method + ". Unpack it first");
  REGENT_ASSIGN_OR_RETURN(const std::string unpacked_head, ReadHead(GzipReader(path)));
  if (IsTar(unpacked_head)) return TarReader(path).ForEach(visit);
  const GzipReader gzip(path);
  return visit({.name = std::filesystem::path(path).stem(), .read = gzip});
}

absl::Status UnpackFile(const ContainedFile& file, const std::filesystem::path& target) {
  if (!file.is_regular)
    return absl::InvalidArgumentError(file.name + " is only a link or a special file. Pack the data itself");
  storage::PosixFiles files;
  std::filesystem::path path = target;
  for (const std::filesystem::path& part : std::filesystem::path(file.name)) {
    REGENT_RETURN_IF_ERROR(files.CreateFolder(path));
    path /= part;
  }
  const absl::StatusOr<std::unique_ptr<storage::File>> copy = files.Open(path, storage::OpenMode::kCreateNew);
  if (absl::IsAlreadyExists(copy.status())) return absl::DataLossError("it contains " + file.name + " twice");
  REGENT_RETURN_IF_ERROR(copy.status());
  REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files.FreeBytes(target));
  const uint64_t usable_bytes = free_bytes - std::min(free_bytes, kFreeAfterUnpacking);
  std::vector<char> buffer(kUnpackBytes);
  for (uint64_t offset = 0;;) {
    REGENT_ASSIGN_OR_RETURN(const size_t size, file.read(buffer));
    if (std::max<uint64_t>(file.bytes, offset + size) >= usable_bytes) {
      return absl::ResourceExhaustedError("unpacking " + file.name + " needs more than the " +
                                          std::to_string(free_bytes >> 20) +
                                          " MiB of free space on the disk of the data directory");
    }
    if (size == 0) return absl::OkStatus();
    REGENT_RETURN_IF_ERROR((*copy)->WriteAt(offset, {buffer.data(), size}));
    offset += size;
  }
}

}  // namespace

absl::Status ForEachContainedFile(const std::string& container, VisitFile visit) {
  uint64_t count = 0;
  return ForEachEntry(container, [&](const ContainedFile& entry) {
    if (++count > kContainedFilesMax) {
      return absl::InvalidArgumentError("it has more than " + std::to_string(kContainedFilesMax) +
                                        " files. Name only the backup");
    }
    if (entry.name.size() >= PATH_MAX) return absl::DataLossError("the name of a file is too long");
    // The parent of the root is the root, so no ".." remains.
    const std::filesystem::path name = std::filesystem::path("/" + entry.name).lexically_normal().relative_path();
    if (!name.has_filename()) return absl::DataLossError("a file has no name");
    if (name.filename().string().starts_with("._") || name.filename() == ".DS_Store") return absl::OkStatus();
    return visit({.name = name, .is_regular = entry.is_regular, .bytes = entry.bytes, .read = entry.read});
  });
}

absl::Status Unpack(const std::string& container, absl::FunctionRef<bool(const std::string&)> wanted,
                    const std::string& target) {
  return ForEachContainedFile(container, [&](const ContainedFile& file) {
    return wanted(file.name) ? UnpackFile(file, target) : absl::OkStatus();
  });
}

absl::StatusOr<std::string> ReadHead(ReadPiece read) {
  std::string head(kTarBlockBytes, '\0');
  REGENT_ASSIGN_OR_RETURN(const size_t size, read(head));
  head.resize(size);
  return head;
}

absl::StatusOr<std::string> ReadHeadOfFile(const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                          storage::ReadOnlyPosixFiles().Open(path, storage::OpenMode::kExisting));
  return ReadHead([&file](std::span<char> buffer) { return file->ReadAt(0, buffer.data(), buffer.size()); });
}

bool IsArchive(std::string_view head) {
  return IsTar(head) || IsZip(head) || head.starts_with("\x1f\x8b") || !UnsupportedCompression(head).empty();
}

}  // namespace regent::server
