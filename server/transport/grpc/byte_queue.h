// A queue of bytes to be sent. Short pieces are copied together, long ones are shared with their other owners.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/service/call.h"

namespace regent::server {

class ByteQueue {
 public:
  void Append(std::string_view bytes);  // copies
  void Append(const api::SharedBytes& bytes);
  // Moves the next `size_bytes` bytes to the end of `to`.
  void MoveTo(size_t size_bytes, ByteQueue& to);
  // Fills `out` for writev with the next bytes, without copying. Returns the number of entries filled. They are valid
  // until the queue changes.
  size_t Gather(std::span<iovec> out) const;
  void Drop(size_t size_bytes);  // removes the next bytes
  // Keeps only the next `size_bytes` bytes. Nothing may be appended afterwards.
  void Truncate(size_t size_bytes);

  size_t size_bytes() const { return size_bytes_; }
  bool empty() const { return size_bytes_ == 0; }
  size_t held_bytes() const;  // memory of this queue, without what it shares

 private:
  static constexpr size_t kCopyBytesMax = 2048;       // longer pieces are shared instead of copied
  static constexpr size_t kOwnBytesMax = 64 * 1024;   // start a new piece above it, as a queue may never become empty
  static constexpr size_t kKeptBytesMax = 16 * 1024;  // memory that an empty queue keeps for reuse
  static constexpr size_t kKeptPiecesMax = 64;        // likewise, their number
  struct Piece {
    std::string own;  // used if `shared` is null
    api::SharedBytes shared;
    std::string_view part;  // the part of `shared` to send
    std::string_view bytes() const { return shared == nullptr ? std::string_view(own) : part; }
  };
  std::string_view First() const { return pieces_[first_].bytes().substr(offset_); }
  void Share(const api::SharedBytes& owner, std::string_view part);
  void DropFromFirst(size_t size_bytes);
  void Clear();

  std::vector<Piece> pieces_;
  size_t first_ = 0;   // index of the first piece; those before it are sent
  size_t offset_ = 0;  // of the next byte in the first piece
  size_t size_bytes_ = 0;
};

}  // namespace regent::server
