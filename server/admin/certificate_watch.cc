#include "server/admin/certificate_watch.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "server/admin/describe.h"
#include "server/admin/warnings.h"
#include "server/base/net/certificate_dates.h"
#include "server/base/runtime/json_log.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {

CertificateWatch::CertificateWatch(const Settings& settings, const std::optional<TlsOptions>& client_tls, Loop& loop,
                                   std::function<double()> unix_seconds, Metrics& metrics)
    : paths_{settings.cert_file,
             settings.key_file,
             settings.client_cert_file,
             settings.client_key_file,
             settings.trusted_ca_file,
             settings.client_crl_file,
             settings.peer_cert_file,
             settings.peer_key_file,
             settings.peer_client_cert_file,
             settings.peer_client_key_file,
             settings.peer_trusted_ca_file,
             settings.peer_crl_file},
      loop_(loop),
      unix_seconds_(std::move(unix_seconds)),
      metrics_(metrics) {
  for (const Watched& file :
       {Watched{settings.cert_file}, Watched{settings.peer_cert_file}, Watched{settings.peer_client_cert_file},
        Watched{settings.trusted_ca_file, true}, Watched{settings.peer_trusted_ca_file, true}}) {
    if (!file.path.empty() && std::ranges::find(files_, file.path, &Watched::path) == files_.end())
      files_.push_back(file);
  }
  for (const std::optional<TlsOptions>& tls : {client_tls, PeerTls(settings)}) {
    if (tls.has_value()) uses_.push_back(*tls);
  }
  if (!files_.empty()) Refresh();
}

std::vector<CertificateStatus> CertificateWatch::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

// Only after a change, because the system's CA certificates take long to read.
void CertificateWatch::ReadFiles() {
  std::vector<FileState> states = FileStates(paths_);
  if (states == usable_) return;
  usable_ = std::move(states);
  for (Watched& file : files_) {
    absl::Status usable;
    for (const TlsOptions& tls : uses_) {
      if (tls.certificate_file == file.path) usable.Update(CheckTls(tls));
    }
    LOG_IF(WARNING, !usable.ok() && file.problem.empty() && file.expires.has_value())
        << "the files of a certificate have become unusable" << Field("error", std::string(usable.message()));
    file.problem = std::string(usable.message());
    const std::vector<int64_t> dates = ExpiryDates(file.path);
    if (!usable.ok() || dates.empty()) {
      usable_.clear();
      continue;
    }
    // A chain ends with its first certificate that expires. A file of CAs may keep old ones beside their successors.
    file.expires = file.has_authorities ? std::ranges::max(dates) : std::ranges::min(dates);
  }
}

void CertificateWatch::Refresh() {
  ReadFiles();
  const auto now = static_cast<int64_t>(unix_seconds_());
  std::vector<CertificateStatus> found;
  std::map<std::vector<std::string>, double> gauges;
  for (const Watched& file : files_) {
    if (!file.expires.has_value()) continue;
    found.push_back(
        {.file = file.path, .expires = *file.expires, .seconds_left = *file.expires - now, .problem = file.problem});
    gauges[{file.path}] = file.problem.empty() ? static_cast<double>(*file.expires) : 0;
  }
  metrics_.regent_certificate_expiry_timestamp_seconds.SetAll(gauges);
  const std::vector<StatusWarning> warnings = CertificateWarnings(found);
  {
    const MutexLock lock(mutex_);
    status_ = std::move(found);
    if (!warnings.empty() && (!warned_at_.has_value() || loop_.Now() - *warned_at_ >= std::chrono::hours(24))) {
      warned_at_ = loop_.Now();
      for (const StatusWarning& warning : warnings) LOG(WARNING) << warning.Line();
    }
  }
  loop_.PostAfter(std::chrono::seconds(10), [this] { Refresh(); });
}

}  // namespace regent::server
