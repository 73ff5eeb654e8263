// The table of a member's HTTP paths for operators. Each part of the server adds its rows.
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
  // kOperator has come through a control socket, also that of a spare. kReader is anybody who can read the metrics.
  enum class Asker : uint8_t { kOperator, kReader };
  struct Row {
    std::string_view methods;  // as in the header Allow; a constant
    std::string_view path;  // a constant. "/move/" stands for all paths below it. Operators get "/" only in a browser
    HttpHandler handler;
    Loop* loop = nullptr;  // null: the handler does not block, and runs on the asker's thread
    Asker asker = Asker::kOperator;
  };

  void Add(Row row) { rows_.push_back(std::move(row)); }
  void Handle(Asker asker, const HttpRequest& request, HttpDone done) const;
  HttpHandler HandlerFor(Asker asker) const;  // refers to this object

 private:
  std::vector<Row> rows_;
};

}  // namespace regent::server
