// Which headers and messages of a call are accepted: the same as by grpc-go, which serves etcd's clients.
#include <gtest/gtest.h>

#include <thread>

#include "server/base/runtime/gzip.h"
#include "tests/server/transport/grpc/rpc_h2_fixture.h"

namespace regent::server {
namespace {

// The headers of a call with another value for `name`, or without `name` if `value` is null.
HeaderList With(const std::string& name, const char* value) {
  HeaderList headers = GrpcHeaders("/test.Echo/Unary");
  std::erase_if(headers, [&](const auto& header) { return header.first == name && value == nullptr; });
  for (auto& [key, old] : headers) {
    if (key == name) old = value;
  }
  return headers;
}

HeaderList Plus(const HeaderList& more) { return GrpcHeaders("/test.Echo/Unary", more); }

class H2HeadersTest : public H2EngineTest {
 protected:
  // Returns how a call with these headers ends: a gRPC status such as "0", "http 400", or "reset 1".
  std::string Outcome(const HeaderList& headers, const std::string& body = GrpcMessage("x")) {
    H2TestClient client(Connect());
    const int32_t id = client.Open(headers);
    client.stream(id).out += body;
    client.HalfClose(id);
    if (!client.AwaitClosed(id)) return "silence";
    const H2TestClient::Stream& stream = client.stream(id);
    if (stream.headers.empty()) return "reset " + std::to_string(stream.error);
    if (stream.Last(":status") != "200") return "http " + stream.Last(":status");
    return stream.status();
  }
  uint64_t Refused(std::string_view reason) { return metrics_.client_refused_total.With({reason}).value(); }
};

TEST_F(H2HeadersTest, WhatClientsOfEtcdSendIsAccepted) {
  Start();
  for (const char* authority :
       {"#initially=[http://127.0.0.1:2379]", "#initially=[http://a:1;http://b:2]", "http://127.0.0.1:2379",
        "/run/etcd/s.sock", "%2Frun%2Fetcd%2Fs.sock", "", " ", "a b", "127.0.0.1:2379"}) {
    EXPECT_EQ(Outcome(With(":authority", authority)), "0") << authority;
  }
  for (const char* scheme : {"", "unix", "1:"}) EXPECT_EQ(Outcome(With(":scheme", scheme)), "0") << scheme;
  EXPECT_EQ(Outcome(With(":scheme", nullptr)), "0");
  EXPECT_EQ(Outcome(With("te", "gzip")), "0");
  HeaderList host = With(":authority", nullptr);
  host.emplace_back("host", "a");
  EXPECT_EQ(Outcome(host), "0");
  for (const HeaderList& more : std::vector<HeaderList>{{{"token", " a "}},
                                                        {{"token", "\xff"}},
                                                        {{"content-length", "99"}},
                                                        {{"content-length", "many"}},
                                                        {{"keep-alive", "timeout=5"}},
                                                        {{"proxy-connection", "keep-alive"}},
                                                        {{"transfer-encoding", "chunked"}},
                                                        {{"upgrade", "h2c"}},
                                                        {{"host", "a"}}}) {
    EXPECT_EQ(Outcome(Plus(more)), "0") << more[0].first;
  }
  EXPECT_EQ(Refused("http2_request") + Refused("grpc_request") + Refused("http2_connection"), 0u);
}

// Every etcdctl command ends like this.
TEST_F(H2HeadersTest, AClientThatSaysGoodbyeLikeGoIsNotRefused) {
  Start();
  RawPeer peer(Connect());
  const std::string goodbye = Frame(NGHTTP2_GOAWAY, 0, 0, std::string("\x7f\xff\xff\xff\0\0\0\0", 8));
  ASSERT_TRUE(peer.Send(std::string(kPreface) + Frame(NGHTTP2_SETTINGS, 0, 0, "") + goodbye, false));
  ASSERT_TRUE(peer.AwaitClose(std::chrono::seconds(10)));
  EXPECT_EQ(Refused("http2_connection"), 0u);
}

TEST_F(H2HeadersTest, WhatBreaksTheRulesIsRefusedAndCounted) {
  Start();
  const std::vector<HeaderList> malformed = {Plus({{"connection", "close"}}),
                                             Plus({{"x", "a\r\nb: c"}}),
                                             Plus({{"", "1"}}),
                                             Plus({{"a b", "1"}}),
                                             Plus({{":nothing", "1"}}),
                                             Plus({{":path", "/late"}}),
                                             With(":path", "/a\nb"),
                                             Plus({{":status", "200"}}),
                                             Plus({{"x", std::string(1, '\0')}})};
  for (const HeaderList& headers : malformed) {
    EXPECT_EQ(Outcome(headers), "reset 1") << headers.back().first;
  }
  HeaderList twice = GrpcHeaders("/test.Echo/Unary");
  twice.insert(twice.begin(), twice.front());
  EXPECT_EQ(Outcome(twice), "reset 1");
  EXPECT_EQ(Refused("http2_request"), malformed.size() + 1);

  EXPECT_EQ(Outcome(With(":authority", nullptr)), "http 400");
  EXPECT_EQ(Outcome(Plus({{"host", "a"}, {"host", "b"}})), "http 400");
  EXPECT_EQ(Outcome(With(":method", nullptr)), "http 405");
  EXPECT_EQ(Outcome(With(":path", nullptr)), "12");
  EXPECT_EQ(Refused("grpc_request"), 3u);
}

TEST_F(H2HeadersTest, CompressedMessagesAreDecompressedUpToTheirLimit) {
  options_.max_request_bytes = 100'000;
  Start();
  const size_t size_max = options_.max_request_bytes + RpcEngine::kOverheadBytes;
  const auto send = [&](std::string bytes) {
    std::string message = GrpcMessage(bytes);
    message[0] = 1;
    return Outcome(Plus({{"grpc-encoding", "gzip"}}), message);
  };
  EXPECT_EQ(send(GzipCompress("hello")), "0");
  EXPECT_EQ(send(GzipCompress("")), "0");
  EXPECT_EQ(send(GzipCompress(std::string(size_max, 'x'))), "0");
  EXPECT_EQ(send(GzipCompress(std::string(size_max + 1, 'x'))), "8");
  EXPECT_EQ(send(GzipCompress("hello").substr(0, 15)), "13");
  EXPECT_EQ(send("xx"), "13");
  EXPECT_EQ(Outcome(Plus({{"grpc-encoding", "gzip"}})), "0") << "a message may be sent uncompressed";

  H2TestClient client(Connect());
  const int32_t id = client.Open(GrpcHeaders("/test.Echo/Bidi", {{"grpc-encoding", "gzip"}}));
  for (const char* text : {"one", "two"}) {
    std::string message = GrpcMessage(GzipCompress(text));
    message[0] = 1;
    client.stream(id).out += message;
  }
  client.HalfClose(id);
  ASSERT_TRUE(client.AwaitClosed(id));
  EXPECT_EQ(client.stream(id).in, GrpcMessage("echo one") + GrpcMessage("echo two") + GrpcMessage("goodbye"));
}

TEST_F(H2EngineTest, TheResetOfAStreamThatWasNeverOpenedHarmsNoOtherCall) {
  Start();
  H2TestClient client(Connect());
  const int32_t held = client.Call("/test.Echo/Hold", "held");
  ASSERT_TRUE(client.AwaitClosed(client.Call("/test.Echo/Unary", "before")));
  const std::string reset = Frame(NGHTTP2_RST_STREAM, 0, 1001, std::string_view("\0\0\0\10", 4));
  for (size_t first = 0; first < reset.size(); ++first) {
    client.SendRaw(reset.substr(0, first));
    std::this_thread::sleep_for(
        std::chrono::milliseconds(2));  // so that the server is likely to read the two parts separately
    client.SendRaw(reset.substr(first));
    const int32_t id = client.Call("/test.Echo/Unary", reset);
    ASSERT_TRUE(client.AwaitClosed(id)) << first;
    EXPECT_EQ(client.stream(id).in, GrpcMessage(reset));
  }
  service_.AwaitHeld("held")->Finish(absl::AbortedError("still open"));
  ASSERT_TRUE(client.AwaitClosed(held));
  EXPECT_EQ(client.stream(held).status(), "10");
  EXPECT_EQ(client.goaway(), std::nullopt);
}

}  // namespace
}  // namespace regent::server
