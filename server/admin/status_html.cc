#include "server/admin/status_html.h"

#include "server/base/runtime/printable.h"

namespace regent::server::html {
namespace {

std::string_view ClassOf(Level level) {
  switch (level) {
    case Level::kGood:
      return "good";
    case Level::kWarning:
      return "warning";
    case Level::kBad:
      return "bad";
    case Level::kNeutral:
      return "neutral";
  }
  return "";
}

}  // namespace

std::string Escape(std::string_view text) {
  std::string escaped;
  for (const char c : Printable(text)) {
    switch (c) {
      case '&':
        escaped += "&amp;";
        break;
      case '<':
        escaped += "&lt;";
        break;
      case '>':
        escaped += "&gt;";
        break;
      case '"':
        escaped += "&quot;";
        break;
      case '\'':
        escaped += "&#39;";
        break;
      default:
        escaped += c;
    }
  }
  return escaped;
}

std::string Capitalized(std::string text) {
  if (!text.empty() && text[0] >= 'a' && text[0] <= 'z') text[0] = static_cast<char>(text[0] - 'a' + 'A');
  return text;
}

std::string Mark(Level level, std::string_view text) {
  return "<span class=\"mark " + std::string(ClassOf(level)) + "\">" + Escape(text) + "</span>";
}

std::string SectionOfFacts(const std::string& title, Level level, const std::string& state,
                           const std::vector<std::pair<std::string, std::string>>& facts) {
  std::string html = "<section><h2>" + title + "</h2><ul><li>" + Mark(level, Capitalized(state)) + "</li></ul><dl>";
  for (const auto& [label, value] : facts) html += "<dt>" + label + "</dt><dd>" + Escape(value) + "</dd>";
  return html + "</dl></section>";
}

}  // namespace regent::server::html
