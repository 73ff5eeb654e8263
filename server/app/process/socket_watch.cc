#include "server/app/process/socket_watch.h"

#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <utility>

namespace regent::server {
namespace {

struct WatchedSocket {
  std::string path;
  struct stat bound;
  std::function<void()> on_lost;
};

bool IsLost(const WatchedSocket& socket) {
  struct stat now {};
  if (stat(socket.path.c_str(), &now) != 0) return errno == ENOENT;
  return now.st_dev != socket.bound.st_dev || now.st_ino != socket.bound.st_ino;
}

void LookLater(Loop& loop, WatchedSocket socket) {
  loop.PostAfter(std::chrono::seconds(1), [&loop, socket = std::move(socket)]() mutable {
    if (IsLost(socket)) socket.on_lost();
    LookLater(loop, std::move(socket));
  });
}

}  // namespace

void WatchSocket(Loop& loop, const std::string& path, std::function<void()> on_lost) {
  WatchedSocket socket{path, {}, std::move(on_lost)};
  if (stat(path.c_str(), &socket.bound) == 0) LookLater(loop, std::move(socket));
}

}  // namespace regent::server
