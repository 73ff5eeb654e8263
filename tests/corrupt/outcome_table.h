// The outcomes of damaging each region, collected over all of its places. outcomes.md contains the same table; the
// comparison ensures that the page is up to date.
//
// On the page, the table is between "<!-- <name> -->" and "<!-- end -->".
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace regent::testing {

class OutcomeTable {
 public:
  // `columns`: the kinds of damage. The regions appear in the order of their first outcome.
  OutcomeTable(std::string name, std::vector<std::string> columns);

  void Add(const std::string& region, const std::string& column, const std::string& outcome);
  // Adds damage that went unnoticed or was reported wrongly. Each one is a failure; the first few are printed.
  void AddSilent(const std::string& where, const std::string& what);

  uint64_t places() const { return places_; }
  uint64_t silent() const { return silent_; }
  // The number of places with this outcome.
  uint64_t CountOf(const std::string& outcome) const;

  std::string Render() const;

  // Prints the counters and compares the table with the page, or writes it there. Returns false if any damage went
  // unnoticed or the page differs.
  enum class Page {
    kCompare,
    kPartOf,  // the run was incomplete: the page must contain the outcomes that occurred
    kWrite,
  };
  bool Close(const std::string& page, Page what) const;

 private:
  bool IsPartOf(const std::string& rendered) const;

  const std::string name_;
  const std::vector<std::string> columns_;
  std::vector<std::string> regions_;
  std::map<std::string, std::map<std::string, std::set<std::string>>> cells_;  // region, column
  std::map<std::string, uint64_t> counts_;                                     // by outcome
  uint64_t places_ = 0;
  uint64_t silent_ = 0;
};

}  // namespace regent::testing
