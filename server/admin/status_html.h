// The building blocks of the status page, for the page itself and for the sections that features add to it.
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

// A <section> with a title, a marked state, and a list of labels and values. The title and the labels are not escaped.
std::string SectionOfFacts(const std::string& title, Level level, const std::string& state,
                           const std::vector<std::pair<std::string, std::string>>& facts);

}  // namespace regent::server::html
