// The static libstdc++ and libarchive call arc4random, the only function for which the program would need glibc 2.36.
// The program is linked with --wrap, which directs their calls here, so it also starts on Ubuntu 22.04.
#include <openssl/rand.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>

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

#if !__GLIBC_PREREQ(2, 38)
// Debian 13's OpenSSL and libstdc++ call these functions of C23, which differ only in that they accept the prefix 0b.
long ReadLongOfC23(const char* text, char** end, int base) asm("__isoc23_strtol");
unsigned long ReadUnsignedLongOfC23(const char* text, char** end, int base) asm("__isoc23_strtoul");

long ReadLongOfC23(const char* text, char** end, int base) { return std::strtol(text, end, base); }
unsigned long ReadUnsignedLongOfC23(const char* text, char** end, int base) { return std::strtoul(text, end, base); }
#endif
