// glog prints the stack after a failed CHECK, and on x86-64 calls libunwind for that. Debian's static libunwind is not
// position-independent, so the program would lose the randomisation of its addresses. The shared one takes over C++
// exceptions, which its builds on other systems cannot handle. So glog's four calls go to glibc's backtrace instead.
#if defined(__x86_64__)
#define UNW_LOCAL_ONLY
#include <execinfo.h>
#include <libunwind.h>

#include <array>
#include <new>

namespace {

// The content of a cursor.
struct StackFrames {
  std::array<void*, 64> addresses{};
  int count = 0;
  int current = 1;  // the caller of unw_init_local
};
static_assert(sizeof(StackFrames) <= sizeof(unw_cursor_t));

StackFrames& FramesOf(unw_cursor_t* cursor) { return *std::launder(reinterpret_cast<StackFrames*>(cursor)); }

}  // namespace

int unw_tdep_getcontext(unw_context_t* /*context*/) { return 0; }

int unw_init_local(unw_cursor_t* cursor, unw_context_t* /*context*/) {
  StackFrames& frames = *new (cursor) StackFrames();
  frames.count = backtrace(frames.addresses.data(), static_cast<int>(frames.addresses.size()));
  return 0;
}

int unw_step(unw_cursor_t* cursor) {
  StackFrames& frames = FramesOf(cursor);
  return ++frames.current < frames.count ? 1 : 0;
}

int unw_get_reg(unw_cursor_t* cursor, int which, unw_word_t* value) {
  const StackFrames& frames = FramesOf(cursor);
  if (which != UNW_REG_IP || frames.current >= frames.count) return -UNW_EBADREG;
  *value = reinterpret_cast<unw_word_t>(frames.addresses[frames.current]);
  return 0;
}
#endif
