// Builds pieces of HTML for the status page that a node shows in a browser. That page, the charts that features
// (feature.h) add to it, and the page of the fleet all use these functions, so that they look alike and escape text in the same way.
#pragma once

#include <string>
#include <string_view>

#include "server/admin/status_document.h"

namespace regent::server::html {

// Makes any text safe as the content of an element or as a quoted attribute.
std::string Escape(std::string_view text);
std::string Capitalized(std::string text);
// The escaped text, with a coloured symbol before it.
std::string Mark(Severity severity, std::string_view text);

}  // namespace regent::server::html
