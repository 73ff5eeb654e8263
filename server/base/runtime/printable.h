// Sanitizes untrusted text, such as member names, keys and paths, before it is printed. Control characters in such text
// could otherwise send escape sequences to the operator's terminal, or forge lines of output.
#pragma once

#include <cstdint>
#include <ostream>
#include <streambuf>
#include <string>
#include <string_view>

namespace regent::server {

// Whether the code point is a control character, or a Unicode character that breaks a line or reorders the text after
// it.
bool IsControlCharacter(uint32_t code);

// Replaces control characters and bytes that are not UTF-8 by "?". The result is a single line.
std::string Printable(std::string_view text);
// Quotes any bytes as one printable word for bash: a, 'a b' or $'a\x1b'.
std::string QuoteForShell(std::string_view bytes);
// Like QuoteForShell, but shortens a key of more than 512 bytes.
std::string QuoteKey(std::string_view key);
std::string KeyCountText(uint64_t count);    // "1 key", "2 keys"
std::string SecondCountText(int64_t count);  // "1 second", "2 seconds"

// While this object exists, it filters `stream`, which then writes only printable text, newlines and tabs. The filter
// does not buffer, so each insertion must consist of whole UTF-8 characters. A name within a line still needs
// Printable, because the name may contain a newline.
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
