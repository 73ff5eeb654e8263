#include "server/control/certificate_watch.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "server/control/describe.h"
#include "server/net/certificate_dates.h"
#include "server/runtime/json_log.h"

namespace regent::server {

CertificateWatch::CertificateWatch(const Settings& settings, Loop& loop, std::function<double()> unix_seconds,
                                   Metrics& metrics)
    : loop_(loop), unix_seconds_(std::move(unix_seconds)), metrics_(metrics) {
  for (const Watched& file :
       {Watched{settings.cert_file}, Watched{settings.peer_cert_file}, Watched{settings.peer_client_cert_file},
        Watched{settings.trusted_ca_file, true}, Watched{settings.peer_trusted_ca_file, true}}) {
    if (!file.path.empty() && std::ranges::find(files_, file.path, &Watched::path) == files_.end())
      files_.push_back(file);
  }
  if (!files_.empty()) Refresh();
}

std::vector<CertificateStatus> CertificateWatch::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

void CertificateWatch::Refresh() {
  const auto now = static_cast<int64_t>(unix_seconds_());
  std::vector<CertificateStatus> found;
  std::map<std::vector<std::string>, double> gauges;
  for (const Watched& file : files_) {
    const std::vector<int64_t> dates = ExpiryDates(file.path);
    if (dates.empty()) continue;
    // A chain ends with its first certificate that expires. A file of CAs may keep old ones beside their successors.
    const int64_t expires = file.has_authorities ? std::ranges::max(dates) : std::ranges::min(dates);
    found.push_back({.file = file.path, .expires = expires, .seconds_left = expires - now});
    gauges[{file.path}] = static_cast<double>(expires);
  }
  metrics_.regent_certificate_expiry_timestamp_seconds.SetAll(gauges);
  const std::vector<std::string> warnings = CertificateWarnings(found);
  {
    const MutexLock lock(mutex_);
    status_ = std::move(found);
    if (!warnings.empty() && (!warned_at_.has_value() || loop_.Now() - *warned_at_ >= std::chrono::hours(24))) {
      warned_at_ = loop_.Now();
      for (const std::string& warning : warnings) LOG(WARNING) << warning;
    }
  }
  loop_.PostAfter(std::chrono::seconds(10), [this] { Refresh(); });
}

}  // namespace regent::server
