// A connection may deliver a response in any pieces. s3_bucket_test.cc has the malformed responses.
#include "server/base/bucket/response_parser.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace regent::server {
namespace {

TEST(ResponseParser, ReadsAResponseWhereverItIsSplit) {
  const std::string ok = "HTTP/1.1 200 OK\r\n";
  const std::string chunked = ok + "Transfer-Encoding: chunked\r\n\r\n";
  for (const auto& [response, body] : std::vector<std::pair<std::string, std::string>>{
           {ok + "Content-Length: 0\r\n\r\n", ""},
           {"HTTP/1.1 100 Continue\r\n\r\n" + ok + "Content-Length: 3\r\n\r\nabc", "abc"},
           {chunked + "0\r\n\r\n", ""},
           {chunked + "00;x=\"y\"\r\nA: b\r\n c\r\n\r\n", ""},
           {chunked + "0\r\nA: b\r\n\r\n", ""},
           {chunked + "1\r\na\r\n2;x=y\r\nbc\r\n0\r\n\r\n", "abc"}}) {
    for (size_t first = 0; first < response.size(); ++first) {
      for (size_t second = first; second < response.size(); ++second) {
        ResponseParser parser(3);
        for (const std::string& piece :
             {response.substr(0, first), response.substr(first, second - first), response.substr(second)}) {
          ASSERT_FALSE(parser.is_done());
          ASSERT_EQ(parser.Feed(piece), absl::OkStatus()) << response << " split at " << first << " and " << second;
        }
        ASSERT_TRUE(parser.is_done() && parser.response().keeps_alive && parser.response().body == body)
            << response << " split at " << first << " and " << second;
      }
    }
  }
}

}  // namespace
}  // namespace regent::server
