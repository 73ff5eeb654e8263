// Lets a real TLS client connect to the server's side of TLS, and changes the client's bytes on their way. The server must
// neither crash nor hang, and a connection whose bytes were not changed must be accepted and deliver the client's data.
//
// Format of the input: the first byte selects what the client offers and the size of the portions in which its bytes
// arrive. Then follow changes of three bytes each: a position (two bytes, big endian) in the client's stream, and the value
// to combine by exclusive or. With 0xff as the first byte, the rest of the input is sent instead of a client's bytes.
#include <glog/logging.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/net/self_certificate.h"
#include "server/base/net/server_tls.h"
#include "server/base/net/socket.h"

namespace regent::server {
namespace {

using Progress = ByteStream::Progress;

constexpr std::string_view kData = "PRI * HTTP/2.0";
constexpr std::string_view kOffers[] = {"", std::string_view("\x02h2"), std::string_view("\x08http/1.1\x02h2"),
                                        std::string_view("\x01x")};

std::unique_ptr<ServerTls> OpenTls() {
  const std::string folder = std::filesystem::temp_directory_path() / ("fuzz_tls_" + std::to_string(getpid()));
  CHECK(EnsureSelfCertificate(folder, {"localhost"}, 1, SelfCertificateFor::kClients).ok());
  auto tls = ServerTls::Open({.certificate_file = SelfCertificatePath(folder),
                              .key_file = SelfKeyPath(folder),
                              .hosts = AnyCertificate{},
                              .callers = AnyCertificate{}});
  CHECK(tls.ok()) << tls.status();
  std::filesystem::remove_all(folder);  // the files that were read stay in use
  return *std::move(tls);
}

// The client with its bytes in memory.
class Client {
 public:
  explicit Client(std::string_view offer) {
    static SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
    ssl_.reset(SSL_new(context));
    SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl_.get());
    if (offer.empty()) return;
    SSL_set_alpn_protos(ssl_.get(), reinterpret_cast<const unsigned char*>(offer.data()),
                        static_cast<unsigned int>(offer.size()));
  }
  // Takes the server's bytes and returns the next ones for it.
  std::string Advance(std::string_view received) {
    if (!received.empty()) BIO_write(SSL_get_rbio(ssl_.get()), received.data(), static_cast<int>(received.size()));
    if (SSL_do_handshake(ssl_.get()) == 1 && !std::exchange(has_sent_, true)) {
      SSL_write(ssl_.get(), kData.data(), static_cast<int>(kData.size()));
    }
    std::string out(BIO_ctrl_pending(SSL_get_wbio(ssl_.get())), '\0');
    if (!out.empty()) BIO_read(SSL_get_wbio(ssl_.get()), out.data(), static_cast<int>(out.size()));
    return out;
  }

 private:
  SslHandle ssl_;
  bool has_sent_ = false;
};

class Server {
 public:
  explicit Server(ServerTls& tls) {
    int pair[2];
    PCHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
    client_ = OwnedFd(pair[0]);
    stream_ = std::make_unique<ByteStream>(OwnedFd(pair[1]), tls.NewSession());
  }
  // Returns the bytes for the client.
  std::string Feed(std::string_view bytes) {
    if (!bytes.empty()) (void)send(client_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (progress_ == Progress::kWait) progress_ = stream_->Handshake();
    char buffer[16'384];
    while (progress_ == Progress::kDone) {
      const ByteStream::Moved got = stream_->Read(buffer);
      data_.append(buffer, got.bytes);
      if (got.progress != Progress::kDone) break;
    }
    const ssize_t size = recv(client_.get(), buffer, sizeof buffer, 0);
    return {buffer, static_cast<size_t>(std::max<ssize_t>(size, 0))};
  }
  Progress progress() const { return progress_; }
  const std::string& data() const { return data_; }

 private:
  OwnedFd client_;
  std::unique_ptr<ByteStream> stream_;
  Progress progress_ = Progress::kWait;
  std::string data_;
};

// Applies the changes that lie in `bytes`, which begin at `offset` of the client's stream.
bool Change(std::string_view changes, size_t offset, std::string& bytes) {
  bool changed = false;
  for (; changes.size() >= 3; changes.remove_prefix(3)) {
    const size_t at = static_cast<size_t>(static_cast<uint8_t>(changes[0]) << 8 | static_cast<uint8_t>(changes[1]));
    if (at < offset || at >= offset + bytes.size() || changes[2] == 0) continue;
    bytes[at - offset] = static_cast<char>(bytes[at - offset] ^ changes[2]);
    changed = true;
  }
  return changed;
}

void Run(std::string_view input) {
  static ServerTls* const tls = OpenTls().release();
  const auto mode = static_cast<uint8_t>(input[0]);
  input.remove_prefix(1);
  Server server(*tls);
  if (mode == 0xff) {
    server.Feed(input);
    CHECK(server.progress() != Progress::kDone) << "accepted without a handshake";
    return;
  }
  const std::string_view offer = kOffers[mode & 3];
  const size_t portion = mode < 0x80 ? SIZE_MAX : size_t{1} + (mode >> 2 & 31) * 16;
  Client client(offer);
  std::string received;
  size_t offset = 0;
  bool changed = false;
  for (int round = 0; round < 8; ++round) {
    std::string bytes = client.Advance(std::exchange(received, {}));
    changed |= Change(input, offset, bytes);
    offset += bytes.size();
    for (std::string_view rest = bytes; !rest.empty(); rest.remove_prefix(std::min(portion, rest.size()))) {
      received += server.Feed(rest.substr(0, portion));
    }
    if (received.empty()) break;
  }
  if (!changed && offer != kOffers[3]) CHECK_EQ(server.data(), kData);
}

}  // namespace
}  // namespace regent::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) regent::server::Run({reinterpret_cast<const char*>(data), size});
  return 0;
}
