#undef NDEBUG  // <cassert> then declares __assert_fail

#include "raft/check.h"

#include <cassert>
#include <string>

namespace regent::raft {

void Broken(const char* file, int line, const char* condition, const char* names,
            std::initializer_list<uint64_t> values) {
  std::string text = std::string("raft invariant broken: ") + condition + "; " + names + " =";
  for (uint64_t value : values) text += " " + std::to_string(value);
  __assert_fail(text.c_str(), file, static_cast<unsigned>(line), "RAFT_CHECK");
}

}  // namespace regent::raft
