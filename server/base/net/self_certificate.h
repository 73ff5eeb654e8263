// The self-signed certificate that a member generates for itself, as etcd does (--peer-auto-tls, --auto-tls). Its
// alternative names are the hosts that the member listens on. Members recognise each other by their keys
// (server/transport/peer/member_keys.h) and ignore the rest of the certificate. Connections of clients are encrypted but not
// authenticated. The key uses the curve P-256: a handshake costs a tenth of one with P-521, which etcd and earlier
// versions use.
//
//   <folder>/cert.pem   the certificate
//   <folder>/key.pem    its private key, readable only by the owner
//
// If both files exist, they are kept, even if the certificate has expired, because members check only the key. Clients may
// check the rest: to replace an expired certificate of --auto-tls, delete its files.
//
// A member's certificate that is missing or damaged is made again from its key.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace regent::server {

// A certificate for members also identifies the member when it connects.
enum class SelfCertificateFor { kMembers, kClients };

// Creates the folder and the files if they are missing. `hosts` are names or IP addresses. Error messages name the
// file.
absl::Status EnsureSelfCertificate(const std::string& folder, const std::vector<std::string>& hosts, uint64_t years,
                                   SelfCertificateFor audience = SelfCertificateFor::kMembers);

// The text of the key file, for a copy elsewhere; empty if it cannot be read.
std::string ReadSelfKey(const std::string& folder);
// Writes the key file unless it has this text. Call EnsureSelfCertificate afterwards.
absl::Status RestoreSelfKey(const std::string& folder, const std::string& text);

// Deletes the files, so that the next call of EnsureSelfCertificate generates a new key. For a node that has not joined
// a cluster yet: a member that loses its key must join again.
absl::Status RemoveSelfCertificate(const std::string& folder);

inline std::string SelfCertificatePath(const std::string& folder) { return folder + "/cert.pem"; }
inline std::string SelfKeyPath(const std::string& folder) { return folder + "/key.pem"; }

}  // namespace regent::server
