// Sends one HTTP request, and reads its response. Blocks.
//
// It reads while it sends, because a server may refuse a request before it has the body. There is no deadline for the whole:
// the exchange fails once it has fallen behind 100 bytes a second by the waiter's stall_max. Bytes that leave the socket's
// buffer count, because a slow link needs minutes to empty it.
#pragma once

#include <string_view>

#include "server/base/bucket/response_parser.h"
#include "server/base/bucket/waiter.h"
#include "server/base/net/byte_stream.h"

namespace regent::server {

// After OK, the parser is done, and the response's date is advanced by the time that its body took.
absl::Status ExchangeHttp(ByteStream& stream, std::string_view head, std::string_view body, ResponseParser& parser,
                          BucketWaiter& waiter);

// Unavailable, for any step of a connection that takes too long.
absl::Status ConnectionStalled();

}  // namespace regent::server
