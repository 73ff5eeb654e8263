// The HTTP router for a member's operator endpoints, such as /status and /drain. Each part of the server adds a row for
// each of its paths, which says who may call the path, with which methods, and on which loop the handler runs.
//
// Threads: add all rows first. Then any thread may call Handle, which does not block.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class Routes {
 public:
  // Who has sent a request. A kOperator has come through the control socket, the local unix socket for commands, of
  // this member or of a spare that forwards to it. A kReader is any client that can read the metrics.
  enum class Asker : uint8_t { kOperator, kReader };
  struct Row {
    std::string_view methods;  // as in the HTTP header Allow, such as "GET, POST"; a string constant
    // A string constant. With a final slash, as in "/move/", it matches all paths below. The path "/" is an exception
    // and matches only itself. A kOperator row for "/" also requires that the request comes from a browser.
    std::string_view path;
    HttpHandler handler;
    Loop* loop = nullptr;            // runs the handler; null: the handler does not block, and runs within Handle
    Asker asker = Asker::kOperator;  // the row matches only this kind of sender
  };

  void Add(Row row) { rows_.push_back(std::move(row)); }
  // Runs the handler of the first row that matches. Answers 404 if no row matches, and 405 for a wrong method.
  void Handle(Asker asker, const HttpRequest& request, HttpDone done) const;
  // Returns a handler that calls Handle with `asker`. This object must outlive the handler.
  HttpHandler HandlerFor(Asker asker) const;

 private:
  std::vector<Row> rows_;
};

}  // namespace regent::server
