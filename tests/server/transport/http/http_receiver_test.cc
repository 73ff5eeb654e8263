// HTTP/1 requests as sockets deliver them: whole, byte by byte, several together, and malformed.
#include "server/transport/http/http_receiver.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/transport/http/http_message.h"

namespace regent::server {
namespace {

using State = HttpReceiver::State;

State Receive(HttpReceiver& receiver, std::string_view text) {
  receiver.Append(text);
  return receiver.Advance();
}

// Returns the status that `text` is refused with; 0: it is not refused.
int RefusedStatus(std::string_view text) {
  HttpReceiver receiver{HttpLimits()};
  return Receive(receiver, text) == State::kRefused ? receiver.refused().status : 0;
}

// Parses the request in `text`, and checks that the result is the same all at once and byte by byte.
HttpRequest Parse(std::string_view text) {
  HttpReceiver at_once{HttpLimits()}, in_bytes{HttpLimits()};
  EXPECT_EQ(Receive(at_once, text), State::kComplete) << text;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_last = i + 1 == text.size();
    const State state = Receive(in_bytes, text.substr(i, 1));
    if (is_last) {
      EXPECT_EQ(state, State::kComplete) << text;
    } else {
      EXPECT_TRUE(state == State::kIdle || state == State::kIncomplete) << text.substr(0, i);
    }
  }
  HttpRequest request = at_once.Take();
  const HttpRequest same = in_bytes.Take();
  EXPECT_EQ(request.headers, same.headers);
  EXPECT_EQ(request.body, same.body);
  EXPECT_EQ(at_once.held_bytes(), 0u);
  return request;
}

TEST(HttpReceiverTest, ARequestIsTakenApart) {
  HttpReceiver receiver{HttpLimits()};
  EXPECT_EQ(Receive(receiver,
                    "GET /readyz%2Fx?verbose&exclude=a%20b&exclude=c+d HTTP/1.1\r\nHost: x\r\nX-One:  two words "
                    "\r\n\r\nPOST"),
            State::kComplete);
  const HttpRequest request = receiver.Take();
  EXPECT_EQ(request.method, "GET");
  EXPECT_EQ(request.path, "/readyz/x");
  EXPECT_EQ(request.target, "/readyz%2Fx?verbose&exclude=a%20b&exclude=c+d");
  EXPECT_TRUE(request.HasQuery("verbose"));
  EXPECT_EQ(request.query[1].second, "a b");
  EXPECT_EQ(request.query[2].second, "c d");
  EXPECT_EQ(request.Header("x-one"), "two words");
  EXPECT_TRUE(request.keep_alive);
  EXPECT_EQ(Receive(receiver, " /next HTTP/1.1\r\nHost: x\r\n\r\n"), State::kComplete);
  EXPECT_EQ(receiver.Take().path, "/next");
  EXPECT_EQ(receiver.Advance(), State::kIdle);
}

TEST(HttpReceiverTest, ABodyMayHaveALengthOrComeInChunks) {
  EXPECT_EQ(Parse("POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello").body,
            "hello");
  const std::string head = "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n";
  EXPECT_EQ(Parse(head + "\r\n5\r\nhello\r\n0\r\n\r\n").body, "hello");
  EXPECT_EQ(Parse(head + "\r\n1;a=b\r\nh\r\n00A \r\nello world\r\n0\r\nX: trailer\r\n\r\n").body, "hello world");
  const HttpRequest with_length = Parse(head + "Content-Length: 3\r\n\r\n5\r\nhello\r\n0\r\n\r\n");
  EXPECT_EQ(with_length.body, "hello");
  EXPECT_FALSE(with_length.keep_alive) << "a proxy may have interpreted it differently";
}

TEST(HttpReceiverTest, WhatGoAcceptsIsAccepted) {
  const HttpRequest old = Parse("GET /health HTTP/1.0\n\n");
  EXPECT_EQ(old.path, "/health");
  EXPECT_FALSE(old.keep_alive);
  EXPECT_EQ(Parse("GET / HTTP/1.1\r\nHost: a\nX: b\r\n\r\n").Header("x"), "b");
  EXPECT_EQ(Parse("\r\nGET / HTTP/1.1\r\nHost: a\r\nX: b\r\n\t c\r\n\r\n").Header("x"), "b c");
  EXPECT_EQ(Parse("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\nx").body, "x");
  std::string many = "GET / HTTP/1.1\r\nHost: a\r\n";
  for (int i = 0; i < 120; ++i) many += "X: y\r\n";
  EXPECT_EQ(Parse(many + "Cookie: " + std::string(20'000, 'c') + "\r\n\r\n").headers.size(), 122u);
}

TEST(HttpReceiverTest, AClientThatExpectsContinueIsAnsweredOnce) {
  const std::string head = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n";
  HttpReceiver receiver{HttpLimits()};
  EXPECT_EQ(Receive(receiver, head), State::kIncomplete);
  EXPECT_TRUE(receiver.TakeExpectsContinue());
  EXPECT_FALSE(receiver.TakeExpectsContinue());
  EXPECT_EQ(Receive(receiver, "{}"), State::kComplete);
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost: a\r\nExpect: tea\r\n\r\n"), 417);
}

TEST(HttpReceiverTest, AnOpenBodyIsReadWhileItArrivesAndHasNoLimit) {
  HttpReceiver receiver({.body_bytes_max = 4, .reads_open_body = [](std::string_view path) { return path == "/a"; }});
  const std::string head = "POST /a HTTP/1.1\r\nHost: a\r\n";
  for (const auto& [begin, end] : {std::pair("Transfer-Encoding: chunked\r\n\r\n5\r\nhel", "lo\r\n0\r\n\r\n"),
                                   std::pair("Expect: 100-continue\r\nContent-Length: 5\r\n\r\nhel", "lo")}) {
    ASSERT_EQ(Receive(receiver, head + begin), State::kComplete);
    ASSERT_TRUE(receiver.Take().has_open_body);
    std::string data;
    EXPECT_EQ(receiver.ReadOpenBody(data), State::kIncomplete);
    EXPECT_EQ(data, "hel");
    receiver.Append(end + head + "Content-Length: 2\r\n\r\n{}");
    EXPECT_EQ(receiver.ReadOpenBody(data), State::kComplete);
    EXPECT_EQ(data, "hello");
    ASSERT_EQ(receiver.Advance(), State::kComplete);
    EXPECT_EQ(receiver.Take().body, "{}") << "a plain request is received first";
  }
}

TEST(HttpReceiverTest, WhatCouldBeReadInTwoWaysIsRefused) {
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\n\r\n"), 400) << "no Host";
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"), 400);
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost : a\r\n\r\n"), 400) << "blank before the colon";
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\n folded\r\nHost: a\r\n\r\n"), 400);
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nx"), 400);
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\nx"), 400);
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n"), 501);
  EXPECT_EQ(RefusedStatus("GET  / HTTP/1.1\r\nHost: a\r\n\r\n"), 400);
  EXPECT_EQ(RefusedStatus("GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n"), 400);
  EXPECT_EQ(RefusedStatus("GET / HTTP/2.0\r\nHost: a\r\n\r\n"), 505);
  EXPECT_EQ(RefusedStatus(std::string("\x16\x03\x01", 3)), 400) << "the first byte of TLS";
  const std::string chunked = "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
  EXPECT_EQ(RefusedStatus(chunked + "5\nhello"), 400) << "a bare line feed";
  EXPECT_EQ(RefusedStatus(chunked + "zz\r\n"), 400);
  EXPECT_EQ(RefusedStatus(chunked + "-1\r\n"), 400);
  EXPECT_EQ(RefusedStatus(chunked + "1\r\nhello\r\n"), 400) << "a chunk that is longer than it says";
}

TEST(HttpReceiverTest, SizesAreBounded) {
  EXPECT_EQ(RefusedStatus("GET /" + std::string(HttpLimits().head_bytes_max, 'a')), 431);
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 65537\r\n\r\n"), 413);
  EXPECT_EQ(RefusedStatus("GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n"), 413);
  std::string many = "GET / HTTP/1.1\r\nHost: a\r\n";
  for (int i = 0; i < 10'000; ++i) many += "X: y\r\n";
  EXPECT_EQ(RefusedStatus(many + "\r\n"), 431);
  const std::string chunked = "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
  EXPECT_EQ(RefusedStatus(chunked + "10001\r\n"), 413);
  EXPECT_EQ(RefusedStatus(chunked + "fffffffffffffff\r\n"), 413);
  EXPECT_EQ(RefusedStatus(chunked + "1;" + std::string(4'096, 'x')), 400);
  std::string extensions = chunked;
  for (int i = 0; i < 20; ++i) extensions += "1;" + std::string(1'000, 'x') + "\r\ny\r\n";
  EXPECT_EQ(RefusedStatus(extensions), 400) << "much besides the data";
}

TEST(HttpMessageTest, AnAnswerToHeadAnnouncesTheBodyAndLeavesItOut) {
  const HttpResponse response{200, {{"A", "b"}}, "body"};
  HttpRequest request{.method = "HEAD", .keep_alive = false};
  EXPECT_EQ(EncodeHttpResponse(response, request),
            "HTTP/1.1 200 OK\r\nA: b\r\nContent-Length: 4\r\nConnection: close\r\n\r\n");
  request = {.method = "GET", .keep_alive = true, .is_1_0 = true};
  EXPECT_EQ(EncodeHttpResponse(response, request),
            "HTTP/1.0 200 OK\r\nA: b\r\nContent-Length: 4\r\nConnection: keep-alive\r\n\r\nbody");
}

}  // namespace
}  // namespace regent::server
