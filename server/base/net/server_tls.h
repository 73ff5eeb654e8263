// TLS for the clients of one listener. All connections share an OpenSSL context, because reading the files for each of
// thousands of connections would be slow.
//
// Every new connection checks whether the files with the certificate, the key or the authorities have changed, and then
// uses the new ones. While they are incomplete or do not fit each other, as in the middle of a renewal, the previous ones
// stay in use. The revocation list is read for every connection (CheckCaller in tls.h).
//
// The protocol is chosen as by Go's servers:
//
//   the client offers                  result
//   h2, alone or with others           h2
//   http/1.1 without h2                no protocol is named; HTTP/1.1
//   no protocols                       HTTP/1.1
//   only others                        the handshake fails with the alert no_application_protocol
//
// There are no session tickets and no session cache: clients written in Go, which are nearly all, do not resume sessions.
//
// Not thread-safe; owned by the thread that does the handshakes (tls_handshakes.h).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/net/byte_stream.h"
#include "server/base/net/file_state.h"
#include "server/base/net/tls.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class ServerTls {
 public:
  // Errors: a file is missing or invalid.
  static absl::StatusOr<std::unique_ptr<ServerTls>> Open(TlsOptions options);

  // For the next accepted socket. Null if there is no memory.
  SslHandle NewSession();

  const TlsOptions& options() const { return options_; }

 private:
  struct Loaded {
    ContextHandle context;
    std::vector<FileState> files;
    MonotonicTime found_at;   // when `files` was first seen
    bool is_settled = false;  // loaded later than kSettlingTime after that
  };
  // A second change of a file within a few milliseconds can leave the same FileState. So the files are read again until
  // they have been unchanged for this long.
  static constexpr Duration kSettlingTime = std::chrono::milliseconds(100);

  explicit ServerTls(TlsOptions options) : options_(std::move(options)) {}
  std::vector<FileState> StateOfFiles() const;
  absl::Status Load(std::vector<FileState> files);

  const TlsOptions options_;
  Loaded loaded_;
  bool has_failed_ = false;  // the last attempt to load the files
};

}  // namespace regent::server
