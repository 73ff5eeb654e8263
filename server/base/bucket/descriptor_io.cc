#include "server/base/bucket/descriptor_io.h"

#include <fcntl.h>
#include <openssl/rand.h>
#include <unistd.h>

#include "glog/logging.h"
#include "server/base/net/socket.h"
#include "server/base/net/uninterrupted.h"
#include "storage/disk/hex.h"

namespace regent::server {

bool AppendFromFile(int fd, size_t count, std::string& bytes) {
  size_t filled = bytes.size();
  bytes.resize(filled + count);
  ssize_t got = 1;
  while (filled < bytes.size() && got > 0) {
    got = Uninterrupted([&] { return read(fd, bytes.data() + filled, bytes.size() - filled); });
    if (got > 0) filled += got;
  }
  bytes.resize(filled);
  return got >= 0;
}

bool WriteToFile(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = Uninterrupted([&] { return write(fd, bytes.data(), bytes.size()); });
    if (written < 0) return false;
    bytes.remove_prefix(written);
  }
  return true;
}

bool SyncDirectoryAt(const std::string& path) {
  const OwnedFd directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory.get() >= 0 && (fsync(directory.get()) == 0 || errno == EINVAL || errno == ENOTSUP);
}

std::string UniqueSuffix() {
  uint64_t number = 0;
  CHECK_EQ(RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof number), 1);
  return storage::ToHex(number);
}

}  // namespace regent::server
