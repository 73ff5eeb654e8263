// RAFT_CHECK(condition, values...): if the condition is false, prints the values and aborts the process. Always
// enabled: a core that continues after a violated invariant or a broken disk may lose acknowledged data.
#pragma once

#include <cstdint>
#include <initializer_list>

namespace regent::raft {

// Reports file, line, condition and values as a failed assertion, which aborts. The server sends those to its log.
[[noreturn]] void Broken(const char* file, int line, const char* condition, const char* names,
                         std::initializer_list<uint64_t> values);

}  // namespace regent::raft

#define RAFT_CHECK(condition, ...)                                                            \
  do {                                                                                        \
    if (!(condition)) [[unlikely]]                                                            \
      ::regent::raft::Broken(__FILE__, __LINE__, #condition, "" #__VA_ARGS__, {__VA_ARGS__}); \
  } while (false)
