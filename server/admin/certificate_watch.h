// Watches when the certificates in the server's settings expire, and whether their files stay usable. Generated
// certificates are left out: nobody checks their dates, or renews them.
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
  // Reads the files now, and every ten seconds on `loop`, which must stop before this object is destroyed. Warns in the log
  // once a day.
  CertificateWatch(const Settings& settings, const std::optional<TlsOptions>& client_tls, Loop& loop,
                   std::function<double()> unix_seconds, Metrics& metrics);

  // Of the files that have been readable.
  std::vector<CertificateStatus> status() const;

 private:
  struct Watched {
    std::string path;
    bool has_authorities = false;
    std::optional<int64_t> expires;
    std::string problem;
  };

  void Refresh();
  void ReadFiles();

  std::vector<Watched> files_;
  std::vector<TlsOptions> uses_;
  const std::vector<std::string> paths_;  // of all files of `uses_`
  std::vector<FileState> usable_;         // their states at the last reading; empty if that found a problem
  Loop& loop_;
  const std::function<double()> unix_seconds_;
  Metrics& metrics_;
  mutable Mutex mutex_;
  std::vector<CertificateStatus> status_ ABSL_GUARDED_BY(mutex_);
  std::optional<MonotonicTime> warned_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
