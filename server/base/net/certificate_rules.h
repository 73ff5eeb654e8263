// Decides whether a certificate is trusted, with the rules of Go's crypto/x509, which etcd uses. OpenSSL checks all
// signatures, name constraints and policies. Its own verifier would refuse certificates that work with etcd, and accept
// some that do not. Go's rules differ from it in these points:
//
//  * Every CA with the issuer's name is tried. Key identifiers do not count, and a CA may have the name of the certificate.
//  * The key usage of the certificate itself does not count. The extended key usage counts in the whole chain.
//  * A CA needs basic constraints, unless it is a trusted one of version 1. Trusted CAs need not be roots.
//  * A wildcard is a whole first label, and may stand before a single label: *.etcd.
//
// Unlike in Go, keys that are weaker than RSA with 2048 bits are refused.
#pragma once

#include <openssl/ssl.h>

#include <string>

namespace regent::server {

// Replaces OpenSSL's verifier. It uses the context's trusted CAs, and the host or address in the verification parameters
// of a connection, if there is one.
void UseGoRules(SSL_CTX* context);

// `host`: a name or an IP address. Only the alternative names count, never the common name.
bool IsValidFor(X509* certificate, const std::string& host);

}  // namespace regent::server
