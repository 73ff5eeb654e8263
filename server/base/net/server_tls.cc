#include "server/base/net/server_tls.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr std::string_view kHttp2 = "h2", kHttp1 = "http/1.1";

// `offered` is a list of names, each after a byte with its length.
int ChooseProtocol(SSL*, const unsigned char** chosen, unsigned char* chosen_size, const unsigned char* offered,
                   unsigned int offered_size, void*) {
  std::string_view rest(reinterpret_cast<const char*>(offered), offered_size);
  bool has_http1 = false;
  while (!rest.empty()) {
    const std::string_view name = rest.substr(1, static_cast<unsigned char>(rest[0]));
    if (name == kHttp2) {
      *chosen = reinterpret_cast<const unsigned char*>(name.data());
      *chosen_size = static_cast<unsigned char>(name.size());
      return SSL_TLSEXT_ERR_OK;
    }
    has_http1 = has_http1 || name == kHttp1;
    rest.remove_prefix(std::min(name.size() + 1, rest.size()));
  }
  return has_http1 ? SSL_TLSEXT_ERR_NOACK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ServerTls>> ServerTls::Open(TlsOptions options) {
  REGENT_RETURN_IF_ERROR(CheckTls(options));
  std::unique_ptr<ServerTls> tls(new ServerTls(std::move(options)));
  REGENT_RETURN_IF_ERROR(tls->Load(tls->StateOfFiles()));
  return tls;
}

SslHandle ServerTls::NewSession() {
  if (std::vector<FileState> files = StateOfFiles(); !loaded_.is_settled || files != loaded_.files) {
    const bool has_changed = files != loaded_.files;
    const absl::Status loaded = Load(std::move(files));
    LOG_IF(INFO, loaded.ok() && has_changed)
        << "clients get the renewed certificate" << Field("certificate", options_.certificate_file);
    LOG_IF(WARNING, !loaded.ok() && !has_failed_)
        << "the certificate files for clients have changed and cannot be used: the previous ones stay in use"
        << Field("error", std::string(loaded.message()));
    has_failed_ = !loaded.ok();
  }
  SslHandle ssl(SSL_new(loaded_.context.get()));
  if (ssl == nullptr) return nullptr;
  SSL_set_accept_state(ssl.get());
  SSL_set_read_ahead(ssl.get(), 1);  // one system call for each record instead of two
  return ssl;
}

std::vector<FileState> ServerTls::StateOfFiles() const {
  std::vector<std::string> paths = {options_.certificate_file, options_.key_file};
  if (const auto* const callers = std::get_if<TrustedCallers>(&options_.callers)) {
    paths.push_back(callers->authorities_file);
  }
  return FileStates(paths);
}

// `files` is their state from before this call. So if they change while they are read, the next connection reads them
// again.
absl::Status ServerTls::Load(std::vector<FileState> files) {
  REGENT_ASSIGN_OR_RETURN(ContextHandle context, NewServerContext(options_));
  SSL_CTX_set_alpn_select_cb(context.get(), ChooseProtocol, nullptr);
  const MonotonicTime now = SteadyNow();
  const MonotonicTime found_at = files == loaded_.files ? loaded_.found_at : now;
  loaded_ = {.context = std::move(context),
             .files = std::move(files),
             .found_at = found_at,
             .is_settled = now - found_at > kSettlingTime};
  return absl::OkStatus();
}

}  // namespace regent::server
