// Sends one HTTP request over an open connection and reads the response, for the S3 client. Blocks.
//
// The exchange reads while it sends, because a server may refuse a request before it has received the body.
//
// A large object on a slow link can take any time, so there is no overall deadline. Instead, the exchange must keep up
// a rate of 100 bytes a second, and fails once it has fallen behind that rate by BucketWaiter::stall_max. Bytes that
// leave the socket's send buffer count as progress, because a slow link needs minutes to empty that buffer.
#pragma once

#include <string_view>

#include "server/base/bucket/response_parser.h"
#include "server/base/bucket/waiter.h"
#include "server/base/net/byte_stream.h"

namespace regent::server {

// Sends `head` (the request line and the headers) and `body`, and feeds the response to `parser`. After OK, the parser
// holds the complete response, whose date has been advanced by the time that its body took to arrive.
absl::Status ExchangeHttp(ByteStream& stream, std::string_view head, std::string_view body, ResponseParser& parser,
                          BucketWaiter& waiter);

// Returns the error (Unavailable) for any step of a connection that times out.
absl::Status ConnectionStalled();

}  // namespace regent::server
