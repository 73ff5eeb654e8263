// Detects a client that has stopped reading its responses, which would otherwise occupy the server's memory for ever. A
// StallWatch counts the seconds since the client last made progress. Progress means reading 64 KiB, or all that was
// waiting if that is less, so reading a few bytes now and then does not count.
//
// Owned by the connection.
#pragma once

#include <algorithm>
#include <cstddef>

namespace regent::server {

// The log messages for the two reactions to a stall. A spare is a node without data, which forwards its clients' calls.
inline constexpr char kStalledReaderClosed[] =
    "--response-memory-bytes is used up: closed a connection that does not read its responses";
inline constexpr char kStalledStreamCancelled[] =
    "--response-memory-bytes is used up: cancelled a stream that a client of a spare does not read";

class StallWatch {
 public:
  // Call it when bytes were sent to the client.
  void OnSent(size_t bytes) {
    owed_bytes_ -= std::min(owed_bytes_, bytes);
    if (owed_bytes_ == 0) seconds_ = 0;
  }

  // Call it about once a second, with the bytes that wait for the client.
  void OnSecond(size_t unsent_bytes) {
    seconds_ = owed_bytes_ > 0 && unsent_bytes > 0 ? seconds_ + 1 : 0;
    if (seconds_ == 0) owed_bytes_ = std::min(unsent_bytes, kProgressBytes);
  }

  // Whether the connection may be closed if memory is scarce.
  bool stalled() const { return seconds_ >= 2; }
  // Like stalled, for a stream to a *relay*, a node that forwards its clients' calls. A relay that is short of memory
  // pauses all its streams until it has closed its own stalled clients, so the timeout is 5 seconds instead of 2.
  bool stalled_behind_relay() const { return seconds_ >= 5; }
  // Whether a range response that is read from the store while it is sent must end, because it keeps old memtables and
  // files of the store alive.
  bool abandoned() const { return seconds_ >= 60; }

 private:
  static constexpr size_t kProgressBytes = 64 << 10;

  size_t owed_bytes_ = 0;  // what the client must still read to make progress
  int seconds_ = 0;
};

}  // namespace regent::server
