// Debian's static libstdc++ and libarchive call arc4random, the only function for which the program would need glibc 2.36.
// The program is linked with --wrap, which directs their calls here, so it also starts on Ubuntu 22.04.
#include <openssl/rand.h>

#include <cstddef>
#include <cstdint>

#include "glog/logging.h"

void FillWithRandomBytes(void* bytes, size_t size) asm("__wrap_arc4random_buf");
uint32_t DrawRandomWord() asm("__wrap_arc4random");

void FillWithRandomBytes(void* bytes, size_t size) {
  CHECK_EQ(RAND_bytes_ex(nullptr, static_cast<unsigned char*>(bytes), size, 0), 1);
}

uint32_t DrawRandomWord() {
  uint32_t word = 0;
  FillWithRandomBytes(&word, sizeof word);
  return word;
}
