// Verifies TLS certificates by the rules of Go's crypto/x509, which etcd uses, so that the certificates of an etcd
// cluster keep working. OpenSSL's own verifier would refuse some certificates that work with etcd, and accept some that
// do not. OpenSSL still checks all signatures, name constraints and policies. Go's rules differ from OpenSSL's in these
// points:
//
//  * Every CA with the issuer's name is tried. Key identifiers do not count, and a CA may have the same name as the
//    certificate.
//  * The key usage of the certificate itself does not count. The extended key usage counts in the whole chain.
//  * A CA needs basic constraints, unless it is a trusted one of version 1. Trusted CAs need not be roots.
//  * A wildcard is a whole first label, and may stand before a single label: *.etcd.
//
// Unlike in Go, keys that are weaker than RSA with 2048 bits are refused.
#pragma once

#include <openssl/ssl.h>

#include <string>

namespace regent::server {

// Replaces OpenSSL's verifier. It uses the context's trusted CAs, and the host or address in the verification
// parameters of a connection, if there is one.
void UseGoRules(SSL_CTX* context);

// Whether the certificate names `host`, a DNS name or an IP address. Only the subject alternative names count, never
// the common name.
bool IsValidFor(X509* certificate, const std::string& host);

}  // namespace regent::server
