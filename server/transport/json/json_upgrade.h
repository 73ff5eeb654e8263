// The WebSocket handshake of the JSON gateway, which lets browsers use streaming calls such as Watch. These functions
// handle an HTTP request that asks for the upgrade (HttpRequest::wants_web_socket) by the rules of etcd's gateway. As
// in etcd, every Origin is accepted.
#pragma once

#include "server/transport/http/http_message.h"

namespace regent::server {

// Returns a response with status 101 (Switching Protocols), or with 400 or 405 for an invalid handshake.
HttpResponse AnswerUpgrade(const HttpRequest& request);

// Returns the headers that the call sees: only Authorization with the login token, if there is a token. Browsers cannot
// set that header on a WebSocket, so the token comes from the cookie `token`, or else from "Sec-WebSocket-Protocol:
// Bearer, TOKEN". The request's own Authorization and gRPC metadata are ignored.
HttpHeaders HeadersAfterUpgrade(const HttpRequest& request);

}  // namespace regent::server
