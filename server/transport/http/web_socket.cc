// The only file that includes Boost, which compiles slowly.
#include "server/transport/http/web_socket.h"

#include <array>
#include <utility>

// Boost 1.74 needs <utility> first.
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/bind_handler.hpp>
#include <boost/beast/websocket/stream.hpp>

#include "absl/functional/any_invocable.h"

namespace regent::server {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;

// What Beast takes for a socket. A write completes at once, and a read waits for Deliver. Asio prescribes the names in
// lower case.
class MemoryStream {
 public:
  using executor_type = asio::io_context::executor_type;

  explicit MemoryStream(asio::io_context& context) : context_(context) {}

  // Completes the waiting read with the first of `bytes`, and returns their number. REQUIRES: is_reading()
  size_t Deliver(std::string_view bytes) { return std::exchange(read_, nullptr)(bytes); }
  bool is_reading() const { return read_ != nullptr; }
  std::string TakeOutput() { return std::exchange(output_, {}); }
  size_t output_bytes() const { return output_.size(); }

  executor_type get_executor() noexcept { return context_.get_executor(); }

  template <typename Buffers, typename Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    read_ = [buffers, done = std::forward<Handler>(handler)](std::string_view bytes) mutable {
      const size_t size = asio::buffer_copy(buffers, asio::const_buffer(bytes.data(), bytes.size()));
      done(beast::error_code(), size);
      return size;
    };
  }

  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    const size_t size = asio::buffer_size(buffers), offset = output_.size();
    output_.resize(offset + size);
    asio::buffer_copy(asio::mutable_buffer(output_.data() + offset, size), buffers);
    asio::post(context_, beast::bind_front_handler(std::forward<Handler>(handler), beast::error_code(), size));
  }

 private:
  asio::io_context& context_;
  absl::AnyInvocable<size_t(std::string_view)> read_;
  std::string output_;
};

// Beast calls these two to close the socket, which is the job of the connection here.
template <typename Handler>
void async_teardown(beast::role_type, MemoryStream& stream, Handler&& handler) {
  asio::post(stream.get_executor(), beast::bind_front_handler(std::forward<Handler>(handler), beast::error_code()));
}
[[maybe_unused]] void beast_close_socket(MemoryStream&) {}

// Each function runs Beast's operations until they are complete or wait for input, so the context is empty between calls.
class BeastWebSocket final : public WebSocket {
 public:
  explicit BeastWebSocket(std::shared_ptr<asio::io_context> context)
      : context_(std::move(context)), stream_(*context_) {}

  void Start(std::string_view key, std::string_view protocol) {
    using Field = beast::http::field;
    beast::websocket::request_type request(beast::http::verb::get, "/", 11);
    request.set(Field::host, "regent");
    request.set(Field::connection, "upgrade");
    request.set(Field::upgrade, "websocket");
    request.set(Field::sec_websocket_version, "13");
    request.set(Field::sec_websocket_key, std::string(key));
    stream_.set_option(beast::websocket::stream_base::decorator(
        [chosen = std::string(protocol)](beast::websocket::response_type& response) {
          response.set(Field::server, "regent");
          response.set(Field::connection, "Upgrade");
          if (!chosen.empty()) response.set(Field::sec_websocket_protocol, chosen);
        }));
    stream_.auto_fragment(false);
    stream_.read_message_max(0);  // no limit
    stream_.async_accept(request, [this](beast::error_code error) { ReadUnless(error); });
    Run();
  }

  std::string Receive(std::string_view bytes) override {
    while (!bytes.empty() && stream_.next_layer().is_reading()) {
      bytes.remove_prefix(stream_.next_layer().Deliver(bytes));
      Run();
    }
    return std::exchange(received_, {});
  }

  void Send(std::string_view text) override {
    if (is_closed()) return;
    stream_.async_write(asio::const_buffer(text.data(), text.size()),
                        [this](beast::error_code error, size_t) { end_ = error; });
    Run();
  }

  std::string TakeOutput() override { return stream_.next_layer().TakeOutput(); }
  size_t output_bytes() const override { return stream_.next_layer().output_bytes(); }
  bool is_closed() const override { return end_.failed(); }
  std::string violation() const override {
    return is_closed() && end_ != beast::websocket::error::closed ? end_.message() : "";
  }

 private:
  void ReadUnless(beast::error_code end) {
    end_ = end;
    if (is_closed()) return;
    stream_.async_read_some(asio::mutable_buffer(buffer_.data(), buffer_.size()),
                            [this](beast::error_code error, size_t size) {
                              if (!error) received_.append(buffer_.data(), size);
                              if (!error && stream_.is_message_done()) received_ += '\n';
                              ReadUnless(error);
                            });
  }

  void Run() {
    context_->restart();
    context_->poll();
  }

  const std::shared_ptr<asio::io_context> context_;
  beast::websocket::stream<MemoryStream, /*deflateSupported=*/false> stream_;
  std::array<char, 2048> buffer_{};
  std::string received_;
  beast::error_code end_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<WebSocket>> WebSocket::Accept(std::string_view key, std::string_view protocol) {
  // A context opens three file descriptors for its first stream, so the WebSockets of a thread share one.
  try {
    static thread_local const auto context = std::make_shared<asio::io_context>(1);
    auto socket = std::make_unique<BeastWebSocket>(context);
    socket->Start(key, protocol);
    return socket;
  } catch (const boost::system::system_error& error) {
    return absl::UnavailableError(std::string("cannot open a WebSocket: ") + error.what());
  }
}

}  // namespace regent::server
