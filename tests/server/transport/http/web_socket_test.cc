// Frames in and out, with the examples of RFC 6455.
#include "server/transport/http/web_socket.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace regent::server {
namespace {

class WebSocketTest : public ::testing::Test {
 protected:
  // A short frame with a mask of zeros.
  static std::string Masked(char first, const std::string& payload) {
    return std::string{first, static_cast<char>(0x80 + payload.size()), 0, 0, 0, 0} + payload;
  }

  const std::unique_ptr<WebSocket> socket_ = WebSocket::Accept("dGhlIHNhbXBsZSBub25jZQ==", "Bearer").value();
  const std::string handshake_ = socket_->TakeOutput();
};

TEST_F(WebSocketTest, TheOutputBeginsWithTheHandshake) {
  EXPECT_THAT(handshake_, ::testing::StartsWith("HTTP/1.1 101 Switching Protocols\r\n"));
  EXPECT_THAT(handshake_, ::testing::HasSubstr("Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"));
  EXPECT_THAT(handshake_, ::testing::HasSubstr("Sec-WebSocket-Protocol: Bearer\r\n"));
}

TEST_F(WebSocketTest, FramesMayBeCutAnywhere) {
  const std::string frames = "\x81\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58" + Masked('\x01', "wor") +
                             Masked('\x89', "x") + Masked('\x00', "ld") + Masked('\x80', "");
  for (size_t size = 0; size <= frames.size(); ++size) {
    const std::string first = socket_->Receive(frames.substr(0, size));
    socket_->Send("y");
    EXPECT_EQ(first + socket_->Receive(frames.substr(size)), "Hello\nworld\n") << size;
    EXPECT_THAT(socket_->TakeOutput(), ::testing::AnyOf("\x81\x01y\x8a\x01x", "\x8a\x01x\x81\x01y")) << size;
  }
}

TEST_F(WebSocketTest, NothingFollowsACloseFrame) {
  EXPECT_EQ(socket_->Receive(Masked('\x81', "a") + Masked('\x88', "\x03\xe9") + Masked('\x81', "b")), "a\n");
  socket_->Send("late");
  EXPECT_EQ(socket_->TakeOutput(), "\x88\x02\x03\xe9");
  EXPECT_TRUE(socket_->is_closed());
  EXPECT_EQ(socket_->violation(), "");
}

TEST_F(WebSocketTest, AViolationIsNamed) {
  EXPECT_EQ(socket_->Receive("\x81\x02{}"), "");
  EXPECT_EQ(socket_->TakeOutput(), "\x88\x02\x03\xea");
  EXPECT_THAT(socket_->violation(), ::testing::HasSubstr("unmasked"));
}

}  // namespace
}  // namespace regent::server
