// Repeats a system call that a signal has interrupted. On a socket with edge-triggered epoll, waiting for the next event
// instead could take forever.
#pragma once

#include <sys/types.h>

#include <cerrno>

namespace regent::server {

// `call` returns a negative number on failure and sets errno.
template <typename SystemCall>
ssize_t Uninterrupted(SystemCall call) {
  ssize_t result = -1;
  do {
    result = call();
  } while (result < 0 && errno == EINTR);
  return result;
}

}  // namespace regent::server
