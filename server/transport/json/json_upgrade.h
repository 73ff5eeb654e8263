// The rules of etcd's gateway for a request that asks for a WebSocket (HttpRequest::wants_web_socket). As in etcd, every
// origin is accepted.
#pragma once

#include "server/transport/http/http_message.h"

namespace regent::server {

// Returns status 101, or the refusal of an invalid handshake.
HttpResponse AnswerUpgrade(const HttpRequest& request);

// The headers that the call sees. Browsers cannot set Authorization, so the token comes from the cookie `token`, or else
// from "Sec-WebSocket-Protocol: Bearer, TOKEN". The request's own Authorization and metadata are ignored.
HttpHeaders HeadersAfterUpgrade(const HttpRequest& request);

}  // namespace regent::server
