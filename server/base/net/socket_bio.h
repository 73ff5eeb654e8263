// Connects OpenSSL to a non-blocking socket. OpenSSL has a BIO for sockets, too, but that one raises SIGPIPE when the
// other side has closed the connection, and does not tell whether a read has emptied the socket. With an edge-triggered
// epoll, knowing this saves one system call for each message.
#pragma once

#include <openssl/bio.h>

namespace regent::server {

// Does not own `fd`. Returns null if there is no memory. SSL_set_bio takes ownership of the result.
BIO* NewSocketBio(int fd);

// Whether the last read found less data than it asked for. New data then causes a new event of epoll.
// REQUIRES: `bio` comes from NewSocketBio.
bool WasEmptied(BIO* bio);

}  // namespace regent::server
