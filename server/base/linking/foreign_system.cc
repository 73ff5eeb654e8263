// Only in the static program. Its glibc and OpenSSL are Debian's, but it runs on any system. They would follow that system's
// configuration and load its modules, which are built for other versions and crash the process.
#include <nss.h>
#include <openssl/crypto.h>
#include <unistd.h>

#include <cstdlib>
#include <initializer_list>

namespace {

// These sources of names are built into glibc. They replace /etc/nsswitch.conf.
void UseBuiltInNameServices() {
  __nss_configure_lookup("hosts", "files dns");
  for (const char* database : {"passwd", "group", "services"}) __nss_configure_lookup(database, "files");
}

// Debian's OpenSSL looks in /usr/lib/ssl. A variable that the user has set stays.
void FindSystemAuthorities() {
  for (const char* file : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    if (access(file, R_OK) == 0) setenv("SSL_CERT_FILE", file, /*replace=*/0);
  }
  setenv("SSL_CERT_DIR", "/etc/ssl/certs", /*replace=*/0);
}

// Runs before the initialisers of all libraries.
[[gnu::constructor(101)]] void AdaptToForeignSystem() {
  UseBuiltInNameServices();
  FindSystemAuthorities();
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
}

}  // namespace
