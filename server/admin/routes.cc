#include "server/admin/routes.h"

#include <algorithm>
#include <functional>
#include <string>

#include "absl/strings/str_split.h"
#include "server/admin/describe.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

HttpResponse RefuseMethod(std::string allowed) {
  HttpResponse response = HttpResponse::Text(405, "use the method " + allowed);
  response.headers.emplace_back("Allow", std::move(allowed));
  return response;
}

}  // namespace

void Routes::Handle(Asker asker, const HttpRequest& request, HttpDone done) const {
  const auto row = std::ranges::find_if(rows_, [&](const Row& one) {
    if (one.asker != asker) return false;
    if (one.path == "/") return request.path == "/" && (asker == Asker::kReader || request.IsFromBrowser());
    return one.path.ends_with('/') ? request.path.starts_with(one.path) : request.path == one.path;
  });
  if (row == rows_.end()) {
    std::vector<std::string> paths;
    for (const Row& one : rows_) {
      if (one.asker == asker && one.path != "/") paths.emplace_back(one.path);
    }
    return done(HttpResponse::Text(
        404, "there is no " + Printable(request.path) + "; the paths are " + ListText(paths, "and")));
  }
  const std::string methods(row->methods);
  const std::vector<std::string> allowed = absl::StrSplit(methods, ", ");
  if (std::ranges::count(allowed, request.method) == 0) return done(RefuseMethod(methods));
  if (row->loop == nullptr) return row->handler(request, std::move(done));
  row->loop->Post(
      [&handler = row->handler, request, done = std::move(done)]() mutable { handler(request, std::move(done)); });
}

HttpHandler Routes::HandlerFor(Asker asker) const { return std::bind_front(&Routes::Handle, this, asker); }

}  // namespace regent::server
