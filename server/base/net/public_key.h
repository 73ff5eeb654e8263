// Public keys as the identity of members: the SHA-256 of a certificate's SubjectPublicKeyInfo (32 bytes). It does not
// depend on the rest of the certificate, such as its dates.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/net/byte_stream.h"

namespace regent::server {

// The key of the other side, after the handshake, which proves that it owns the private key. Never a key from the
// certificates that it appended to its own. Empty: the connection is plain, or the other side has no certificate.
std::string PublicKeyDigest(const ByteStream& stream);

// The key of the first certificate in a PEM text. Empty: there is none.
std::string PemKeyDigest(std::string_view text);

// The key of the first certificate in a PEM file. Error messages name the file.
absl::StatusOr<std::string> FileKeyDigest(const std::string& certificate_file);

}  // namespace regent::server
