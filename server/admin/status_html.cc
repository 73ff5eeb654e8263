#include "server/admin/status_html.h"

#include "absl/strings/str_replace.h"
#include "server/base/runtime/printable.h"

namespace regent::server::html {

std::string Escape(std::string_view text) {
  return absl::StrReplaceAll(Printable(text),
                             {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}, {"'", "&#39;"}});
}

std::string Capitalized(std::string text) {
  if (!text.empty() && text[0] >= 'a' && text[0] <= 'z') text[0] = static_cast<char>(text[0] - 'a' + 'A');
  return text;
}

std::string Mark(Severity severity, std::string_view text) {
  return "<span class=\"mark " + std::string(SeverityName(severity)) + "\">" + Escape(text) + "</span>";
}

}  // namespace regent::server::html
