// Tells for how long a client has not read what waits for it. Reading a few bytes now and then does not count.
//
// Owned by the connection.
#pragma once

#include <algorithm>
#include <cstddef>

namespace regent::server {

inline constexpr char kStalledReaderClosed[] =
    "--response-memory-bytes is used up: closed a connection that does not read its responses";
inline constexpr char kStalledStreamCancelled[] =
    "--response-memory-bytes is used up: cancelled a stream that a client of a spare does not read";

class StallWatch {
 public:
  void OnSent(size_t bytes) {
    owed_bytes_ -= std::min(owed_bytes_, bytes);
    if (owed_bytes_ == 0) seconds_ = 0;
  }

  // Call it about once a second, with the bytes that wait for the client.
  void OnSecond(size_t unsent_bytes) {
    seconds_ = owed_bytes_ > 0 && unsent_bytes > 0 ? seconds_ + 1 : 0;
    if (seconds_ == 0) owed_bytes_ = std::min(unsent_bytes, kProgressBytes);
  }

  // The connection may be closed if memory is scarce.
  bool stalled() const { return seconds_ >= 2; }
  // A relay that is short of memory pauses all streams until it has closed its stalled clients, so it gets time for that.
  bool stalled_behind_relay() const { return seconds_ >= 5; }
  // A range that is read while it is sent must end, because it keeps old memtables and files of the store alive.
  bool abandoned() const { return seconds_ >= 60; }

 private:
  static constexpr size_t kProgressBytes = 64 << 10;

  size_t owed_bytes_ = 0;  // until the client has made progress
  int seconds_ = 0;
};

}  // namespace regent::server
