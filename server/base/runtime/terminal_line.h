// One line that shows how far a command is, if a person is watching. Programs that read the output see nothing of it.
#pragma once

#include <unistd.h>

#include <cstdio>
#include <string_view>

#include "server/base/runtime/printable.h"

namespace regent::server {

class TerminalLine {
 public:
  TerminalLine() : is_terminal_(isatty(STDERR_FILENO) == 1) {}
  ~TerminalLine() { Show(""); }
  TerminalLine(const TerminalLine&) = delete;

  // Replaces the text, and cuts it at the edge of the terminal. Avoids std::cerr, whose PrintableStream would replace the escape sequence.
  void Show(std::string_view text) const {
    if (is_terminal_) std::fprintf(stderr, "\r\x1b[K\x1b[?7l%s\x1b[?7h", Printable(text).c_str());
  }

 private:
  const bool is_terminal_;
};

}  // namespace regent::server
