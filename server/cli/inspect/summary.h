// An ordered list of facts, printed as a table for people or as a JSON object for programs.
#pragma once

#include <concepts>
#include <string>
#include <string_view>
#include <vector>

namespace regent::server {

class Summary {
 public:
  template <std::integral Integer>
  void Number(std::string_view name, Integer value) {
    Add(name, std::to_string(value), std::to_string(value));
  }
  void Text(std::string_view name, std::string_view text);
  // `json` is the value in the JSON object, `text` the one in the table.
  void Add(std::string_view name, std::string_view json, std::string_view text);
  // Adds a separate table. All rows must have the same facts.
  void Rows(std::string_view name, const std::vector<Summary>& rows);
  void List(std::string_view name, const std::vector<std::string>& texts);

  std::string Table() const;
  std::string Json() const;

 private:
  struct Fact {
    std::string name;  // the JSON key; the table shows spaces instead of underscores
    std::string json;
    std::string text;
  };
  static std::string Shown(std::string_view name);
  static std::string Columns(const std::vector<Summary>& rows);

  std::vector<Fact> facts_;
  std::string tables_;
};

}  // namespace regent::server
