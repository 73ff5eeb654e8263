// The status as a web page: one self-contained HTML document, complete without JavaScript. With JavaScript it stays up to
// date without reloading: it fetches itself every few seconds and shows the new contents.
#pragma once

#include <string>
#include <string_view>

#include "server/admin/status_document.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

std::string StatusPage(const StatusDocument& document);

// The page's style sheet and script (status_page_assets.cc).
std::string_view StatusPageStyle();
std::string_view StatusPageScript();

}  // namespace regent::server
