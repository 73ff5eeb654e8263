// A connection as the listener passes it to the RPC engine, with the facts that only the listener knows.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "server/base/net/byte_stream.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

// Answers HTTP requests that are not gRPC calls. Immutable; the connections of an address share it.
struct HttpService {
  HttpHandler handle;
  size_t body_bytes_max = 64 * 1024;        // per request
  ReadsOpenBody reads_open_body = nullptr;  // null: never
};

struct ClientConnection {
  ByteStream stream;
  bool serves_rpc = true;
  std::shared_ptr<const HttpService> http = nullptr;  // null: only gRPC
  std::string certificate_name = "";                  // see Call::certificate_name
};

}  // namespace regent::server
