// Warns the operator before a TLS certificate expires, and when its files become unusable. The watch covers the server,
// peer and CA certificates that the settings name, and reports them in the status, the log and a metric. It leaves out
// the certificates that the server generates itself, because their dates are never checked and they are never renewed.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/base/config/settings.h"
#include "server/base/net/file_state.h"
#include "server/base/net/tls.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

class CertificateWatch {
 public:
  // Checks the files now, and then every ten seconds on `loop`, which must stop before this object is destroyed. The
  // warnings about certificates that expire within 30 days go to the log once a day.
  CertificateWatch(const Settings& settings, const std::optional<TlsOptions>& client_tls, Loop& loop,
                   std::function<double()> unix_seconds, Metrics& metrics);

  // One entry for each certificate file that has been usable at least once since the start.
  std::vector<CertificateStatus> status() const;

 private:
  struct Watched {
    std::string path;
    bool has_authorities = false;    // the file contains CA certificates
    std::optional<int64_t> expires;  // Unix seconds; nullopt: the file has never been usable
    std::string problem;             // why the file is unusable now; empty: it is usable
  };

  void Refresh();
  void ReadFiles();

  std::vector<Watched> files_;
  std::vector<TlsOptions> uses_;          // the TLS configurations for clients and for peers
  const std::vector<std::string> paths_;  // all certificate, key and CRL files in the settings
  std::vector<FileState> usable_;         // their states at the last reading; empty if that found a problem
  Loop& loop_;
  const std::function<double()> unix_seconds_;
  Metrics& metrics_;
  mutable Mutex mutex_;
  std::vector<CertificateStatus> status_ ABSL_GUARDED_BY(mutex_);
  std::optional<MonotonicTime> warned_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
