// Owners of OpenSSL's objects.
#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>

namespace regent::server {

template <auto Free>
struct OpensslDeleter {
  template <typename Object>
  void operator()(Object* object) const {
    Free(object);
  }
};

using SslHandle = std::unique_ptr<SSL, OpensslDeleter<SSL_free>>;
using ContextHandle = std::unique_ptr<SSL_CTX, OpensslDeleter<SSL_CTX_free>>;
using BioHandle = std::unique_ptr<BIO, OpensslDeleter<BIO_free_all>>;
using KeyHandle = std::unique_ptr<EVP_PKEY, OpensslDeleter<EVP_PKEY_free>>;
using CertificateHandle = std::unique_ptr<X509, OpensslDeleter<X509_free>>;
using RevocationList = std::unique_ptr<X509_CRL, OpensslDeleter<X509_CRL_free>>;

}  // namespace regent::server
