#include "server/admin/control_socket.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "storage/disk/layout.h"

namespace regent::server {

std::string ControlSocketPath(const std::string& data_dir, const std::string& given) {
  return given.empty() ? layout::In(data_dir, layout::kControlSocket) : given;
}

std::string DeclinedRecoveryPath(int64_t requested_at) { return "/recover/declined/" + std::to_string(requested_at); }

absl::StatusOr<std::unique_ptr<ControlSocket>> ControlSocket::Open(const std::string& data_dir, Metrics& metrics,
                                                                   const std::string& given, Texts texts,
                                                                   Handlers handlers) {
  std::unique_ptr<ControlSocket> socket(new ControlSocket(data_dir, std::move(texts), std::move(handlers)));
  ListenAddress address{{.is_unix = true, .host = ControlSocketPath(data_dir, given)}};
  if (!given.empty()) {
    std::error_code ignored;  // binding reports it
    std::filesystem::remove(ControlSocketPath(data_dir),
                            ignored);  // the commands would prefer that of an earlier process
    std::filesystem::create_directories(std::filesystem::path(given).parent_path(), ignored);
  }
  // Nobody can connect before the socket listens, so the mode is set in time.
  REGENT_RETURN_IF_ERROR(BindSocket(address));
  if (chmod(address.host.c_str(), S_IRUSR | S_IWUSR) != 0) {
    return absl::UnavailableError("cannot restrict " + address.host + " to its owner: " + SystemError(errno));
  }
  constexpr size_t kBodyBytesMax = 1 << 20;  // a site file may contain a bundle of CA certificates
  const auto handle = [self = socket.get()](const HttpRequest& request, HttpDone done) {
    self->Handle(request, std::move(done));
  };
  REGENT_ASSIGN_OR_RETURN(
      socket->listener_,
      Listener::OpenHttp({.addresses = {address}, .http_body_bytes_max = kBodyBytesMax, .is_for_operators = true},
                         handle, metrics));
  socket->listener_->Start();
  return socket;
}

void ControlSocket::Serve(HttpHandler handle) {
  const MutexLock lock(mutex_);
  handle_ = std::make_shared<const HttpHandler>(std::move(handle));
}

void ControlSocket::SetObstacle(const std::string& why) {
  const MutexLock lock(mutex_);
  obstacle_ = Printable(why);
}

void ControlSocket::SetDeclinedRecovery(int64_t requested_at, const std::string& why) {
  const MutexLock lock(mutex_);
  declined_[DeclinedRecoveryPath(requested_at)] = Printable(why);
}

void ControlSocket::Stop() { listener_->Stop(); }

void ControlSocket::Handle(const HttpRequest& request, HttpDone done) {
  if (const auto text = texts_.find(request.path); text != texts_.end())
    return done({200, {{"Content-Type", "text/plain; charset=utf-8"}}, text->second()});
  if (const auto own = handlers_.find(request.path); own != handlers_.end())
    return own->second(request, std::move(done));
  std::shared_ptr<const HttpHandler> handle;
  std::string obstacle, declined;
  {
    const MutexLock lock(mutex_);
    handle = handle_;
    obstacle = obstacle_;
    if (const auto found = declined_.find(request.path); found != declined_.end()) declined = found->second;
  }
  if (!declined.empty()) return done(HttpResponse::Text(200, declined + ". Its log says more."));
  if (handle != nullptr) return (*handle)(request, std::move(done));
  if (obstacle.empty()) obstacle = "it reads its log and its store in " + data_dir_ + ", or waits for its cluster";
  HttpResponse response = HttpResponse::Text(503, "The node is starting: " + obstacle + ". Its log says more.");
  response.headers.emplace_back("Regent-Exit", "3");
  done(std::move(response));
}

}  // namespace regent::server
