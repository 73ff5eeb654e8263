// Builds pieces of HTML for the status page that a node shows in a browser. The page itself and the sections that
// features (feature.h) add to it both use these functions, so that they look alike and escape text in the same way.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace regent::server::html {

// How serious something is. The level selects a colour and a symbol, which always stand beside a text.
enum class Level : uint8_t { kGood, kWarning, kBad, kNeutral };

// Makes any text safe as the content of an element or as a quoted attribute.
std::string Escape(std::string_view text);
std::string Capitalized(std::string text);
// The escaped text, with a coloured symbol before it.
std::string Mark(Level level, std::string_view text);

// A <section> with a heading, the text `state` with the symbol of `level`, and a list of `facts`, each a label and a
// value. The state and the values are escaped; the title and the labels are not.
std::string SectionOfFacts(const std::string& title, Level level, const std::string& state,
                           const std::vector<std::pair<std::string, std::string>>& facts);

}  // namespace regent::server::html
