// The transport with TLS: which peers may connect, and certificates that change while the members run.
#include <gmock/gmock.h>
#include <openssl/pem.h>
#include <signal.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "tests/server/transport/peer/transport_fixture.h"
#include "tests/support/certificates.h"

namespace regent::testing {
namespace {

using server::TlsOptions;
using server::TrustedCallers;
using ::testing::HasSubstr;

class TransportTlsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    signal(SIGPIPE, SIG_IGN);  // as main() does
    MakeAuthority("ca");
    MakeCertificate("node", "ca", "node", "IP:127.0.0.1,DNS:node.example");
  }

  void MakeAuthority(const std::string& name) { files_.MakeAuthority(name); }
  void MakeCertificate(const std::string& name, const std::string& authority, const std::string& common_name,
                       const std::string& names) {
    files_.Make(name, authority, common_name, names);
  }
  std::string Path(const std::string& name, const std::string& kind) const { return files_.Path(name, kind); }

  TlsOptions Tls(const std::string& name = "node", const std::string& authority = "ca") const {
    return {.certificate_file = Path(name, "crt"),
            .key_file = Path(name, "key"),
            .hosts = server::TrustedHosts{.authorities_file = Path(authority, "crt")},
            .callers = TrustedCallers{.authorities_file = Path(authority, "crt")}};
  }
  static TrustedCallers& Callers(TlsOptions& tls) { return std::get<TrustedCallers>(tls.callers); }
  static std::function<void(server::TransportOptions&)> With(TlsOptions tls) {
    return [tls](server::TransportOptions& options) {
      options.tls = tls;
      options.listen[0].secure = true;
    };
  }
  static void LetDial(Member& a, Member& b) {
    a.Start();
    b.Start();
    b.transport().SetPeers({{a.id(), {a.url()}}});
  }
  // Whether `b` can connect to `a`.
  static bool Reaches(Member& a, Member& b) {
    LetDial(a, b);
    return Await([&] { return b.Connected(a); });
  }
  // The same with a shorter deadline, which still allows for many attempts.
  static bool ReachesSoon(Member& a, Member& b) {
    LetDial(a, b);
    const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(1500);
    while (std::chrono::steady_clock::now() < end) {
      if (b.Connected(a)) return true;
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    return false;
  }

  const Certificates files_{"transport_tls"};
};

TEST_F(TransportTlsTest, MessagesOfAnySizeArriveUnderTls) {
  Member a(1, With(Tls())), b(2, With(Tls()));
  ASSERT_TRUE(Reaches(a, b));
  raft::AppendRequest append{.prev_index = {5}, .prev_term = {1}, .commit = {5}};
  append.entries.push_back({.index = {6}, .term = {1}, .data = std::string(20 << 20, 'x')});
  const raft::Message message{.from = b.id(), .to = a.id(), .term = {1}, .body = append};
  for (uint64_t i = 0; i < 100; ++i) b.Say(a.id(), i);
  b.transport().Send({message});
  ASSERT_TRUE(Await([&] { return a.heard().size() == 101; }));
  EXPECT_EQ(a.heard().back(), message);
  b.Stop();
  EXPECT_TRUE(Await([&] { return a.gone().size() == 1; }));
}

TEST_F(TransportTlsTest, ACallerWithACertificateOfAnotherCaOrWithoutTlsIsRefused) {
  MakeAuthority("other");
  MakeCertificate("stranger", "other", "node", "IP:127.0.0.1");
  TlsOptions stranger = Tls("stranger");
  {
    Member a(1, With(Tls())), b(2, With(stranger));
    EXPECT_FALSE(ReachesSoon(a, b));
  }
  Member a(1, With(Tls())), b(2);
  a.Start();
  b.Start();
  server::PeerUrl plain = a.url();
  plain.secure = false;
  b.transport().SetPeers({{a.id(), {plain}}});
  b.Say(a.id(), 1);
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_FALSE(b.Connected(a));
  EXPECT_TRUE(a.heard().empty());
}

TEST_F(TransportTlsTest, TheCertificateMustBeValidForTheHostOfTheUrl) {
  MakeCertificate("elsewhere", "ca", "node", "IP:192.0.2.1,DNS:elsewhere.example");
  Member a(1, With(Tls("elsewhere"))), b(2, With(Tls()));
  EXPECT_FALSE(ReachesSoon(a, b));
}

TEST_F(TransportTlsTest, ARevokedCertificateIsRefusedFromTheNextConnection) {
  MakeCertificate("revoked", "ca", "node", "IP:127.0.0.1");
  files_.Revoke("ca", "revoked");
  TlsOptions strict = Tls();
  Callers(strict).revocation_file = Path("ca", "crl");
  EXPECT_TRUE(server::CheckTls(strict).ok());
  {
    Member a(1, With(strict)), b(2, With(Tls("revoked")));
    EXPECT_FALSE(ReachesSoon(a, b));
  }
  {
    Member a(1, With(strict)), b(2, With(Tls()));
    EXPECT_TRUE(Reaches(a, b));
  }
  Callers(strict).revocation_file = Path("ca", "pem");
  EXPECT_THAT(std::string(server::CheckTls(strict).message()), HasSubstr("it must be in DER"));
  EXPECT_THAT(std::string(server::CheckTls(strict).message()), HasSubstr("every new caller is refused"));
}

TEST_F(TransportTlsTest, OnlyAllowedVersionsAndCipherSuitesAreUsed) {
  TlsOptions newest = Tls(), older = Tls();
  newest.tls_1_3_at_least = true;
  older.tls_1_2_at_most = true;
  {
    Member a(1, With(newest)), b(2, With(older));
    EXPECT_FALSE(ReachesSoon(a, b));
  }
  TlsOptions strong = older;
  strong.cipher_suites = {"TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"};
  older.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"};
  {
    Member a(1, With(strong)), b(2, With(older));
    EXPECT_FALSE(ReachesSoon(a, b));
  }
  older.cipher_suites.push_back("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384");
  Member a(1, With(strong)), b(2, With(older));
  EXPECT_TRUE(Reaches(a, b));
}

TEST_F(TransportTlsTest, OnlyCallersWithAllowedNamesAreAccepted) {
  MakeCertificate("wrong", "ca", "wrong", "IP:127.0.0.1,DNS:wrong.example");
  TlsOptions picky = Tls();
  Callers(picky).allowed_common_names = {"node"};
  {
    Member a(1, With(picky)), b(2, With(Tls("wrong")));
    EXPECT_FALSE(ReachesSoon(a, b));
  }
  {
    Member a(1, With(picky)), b(2, With(Tls()));
    EXPECT_TRUE(Reaches(a, b));
  }
  Callers(picky).allowed_common_names = {};
  Callers(picky).allowed_host_names = {"node.example"};
  {
    Member a(1, With(picky)), b(2, With(Tls("wrong")));
    EXPECT_FALSE(ReachesSoon(a, b));
  }
  Member a(1, With(picky)), b(2, With(Tls()));
  EXPECT_TRUE(Reaches(a, b));
}

TEST_F(TransportTlsTest, ACertificateForAnotherAddressIsRefusedUnlessTheCheckIsOff) {
  MakeCertificate("away", "ca", "node", "IP:192.0.2.1");
  TlsOptions lenient = Tls();
  Callers(lenient).skip_address_check = true;
  {
    Member a(1, With(Tls())), b(2, With(Tls("away")));
    EXPECT_FALSE(ReachesSoon(a, b));
  }
  Member a(1, With(lenient)), b(2, With(Tls("away")));
  EXPECT_TRUE(Reaches(a, b));
}

TEST_F(TransportTlsTest, ARenewedCertificateIsUsedFromTheNextConnection) {
  Member a(1, With(Tls()));
  a.Start();
  MakeAuthority("new-ca");
  MakeCertificate("renewed", "new-ca", "node", "IP:127.0.0.1");
  Member b(2, With(Tls("renewed", "new-ca")));
  b.Start();
  b.transport().SetPeers({{a.id(), {a.url()}}});
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_FALSE(b.Connected(a));
  for (const std::string kind : {"crt", "key"}) {
    std::filesystem::copy_file(Path("renewed", kind), Path("node", kind),
                               std::filesystem::copy_options::overwrite_existing);
  }
  std::filesystem::copy_file(Path("new-ca", "crt"), Path("ca", "crt"),
                             std::filesystem::copy_options::overwrite_existing);
  EXPECT_TRUE(Await([&] { return b.Connected(a); }));
}

TEST_F(TransportTlsTest, UnusableFilesLeaveThePreviousOnesInUse) {
  MakeAuthority("other-ca");
  MakeCertificate("stranger", "other-ca", "node", "IP:127.0.0.1");
  TlsOptions lenient = Tls();
  lenient.callers = server::AnyCertificate{};
  Member a(1, With(Tls())), b(2, With(Tls())), c(3, With(Tls())), stranger(4, With(Tls("stranger")));
  ASSERT_TRUE(server::CheckTls(lenient).ok());
  std::filesystem::copy_file(Path("ca", "key"), Path("node", "key"), std::filesystem::copy_options::overwrite_existing);
  std::filesystem::remove(Path("ca", "crt"));
  EXPECT_FALSE(server::CheckTls(Tls()).ok());
  EXPECT_TRUE(Reaches(a, b));
  EXPECT_FALSE(ReachesSoon(c, stranger)) << "other options for the same files do not count";
}

TEST_F(TransportTlsTest, AnUnknownKindOfKeyIsNamedAsTheCause) {
  const auto file = [this](const char* mode) {
    return server::BioHandle(BIO_new_file(Path("node", "crt").c_str(), mode));
  };
  const server::CertificateHandle certificate(PEM_read_bio_X509(file("r").get(), nullptr, nullptr, nullptr));
  X509_PUBKEY_set0_param(X509_get_X509_PUBKEY(certificate.get()), OBJ_txt2obj("1.2.3.4", 1), V_ASN1_UNDEF, nullptr,
                         nullptr, 0);
  i2d_re_X509_tbs(certificate.get(), nullptr);
  PEM_write_bio_X509(file("w").get(), certificate.get());
  EXPECT_THAT(std::string(server::CheckTls(Tls()).message()), HasSubstr("cannot read its kind of key"));
}

TEST_F(TransportTlsTest, UnusableFilesAreReportedAtTheStart) {
  server::Metrics metrics;
  TlsOptions tls = Tls();
  tls.key_file = Path("ca", "key");
  const auto wrong_key = server::TcpTransport::Open({.self = {1}, .tls = tls}, metrics);
  EXPECT_THAT(std::string(wrong_key.status().message()),
              HasSubstr("ca.key cannot be used: error:05800074:x509 certificate routines::key values mismatch"));
  tls.key_file = "/no/such/key";
  const auto no_key = server::TcpTransport::Open({.self = {1}, .tls = tls}, metrics);
  EXPECT_THAT(std::string(no_key.status().message()), HasSubstr("/no/such/key"));
  const auto no_tls = server::TcpTransport::Open(
      {.self = {1}, .listen = {{.secure = true, .address = {.host = "127.0.0.1"}}}}, metrics);
  EXPECT_THAT(std::string(no_tls.status().message()), HasSubstr("requires TLS"));
}

}  // namespace
}  // namespace regent::testing
