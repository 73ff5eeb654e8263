// Keeps text from users, such as member names and paths, from acting on the terminal that shows it.
#pragma once

#include <cstdint>
#include <ostream>
#include <streambuf>
#include <string>
#include <string_view>

namespace regent::server {

// Control characters, and the characters of Unicode that break a line or reorder the text after them.
bool IsControlCharacter(uint32_t code);

// Replaces control characters and bytes that are not UTF-8 by "?". The result is a single line.
std::string Printable(std::string_view text);
// Any bytes as one printable word for bash: a, 'a b' or $'a\x1b'.
std::string QuoteForShell(std::string_view bytes);
// As QuoteForShell, but a long key is shortened.
std::string QuoteKey(std::string_view key);

// While it exists, the stream writes only printable text, newlines and tabs. It does not buffer, so each insertion must
// consist of whole characters. A name within a line still needs Printable, because it may contain a newline.
class PrintableStream final : private std::streambuf {
 public:
  explicit PrintableStream(std::ostream& stream) : stream_(stream), target_(stream.rdbuf(this)) {}
  ~PrintableStream() override { stream_.rdbuf(target_); }
  PrintableStream(const PrintableStream&) = delete;

 private:
  std::streamsize xsputn(const char* text, std::streamsize size) override;
  int_type overflow(int_type character) override;
  int sync() override { return target_->pubsync(); }

  std::ostream& stream_;
  std::streambuf* const target_;
};

}  // namespace regent::server
