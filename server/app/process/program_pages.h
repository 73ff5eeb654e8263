// Reduces the resident memory of the process once the node serves clients. The start runs much code that is never
// needed again, and the kernel also maps the neighbours of each page that is used. All these pages would otherwise stay
// in the resident set.
#pragma once

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>

namespace regent::server {

// Unmaps the read-only pages of the program and its libraries. They stay in the page cache until the system needs the
// memory, and those in use are mapped again on demand. Any thread.
inline void ReleaseProgramPages() {
  dl_iterate_phdr(
      [](dl_phdr_info* object, size_t, void*) {
        const auto page_bytes = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
        for (size_t i = 0; i < object->dlpi_phnum; ++i) {
          const auto& segment = object->dlpi_phdr[i];
          if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) continue;
          // Only whole pages: a neighbour may be writable.
          const uintptr_t first = object->dlpi_addr + segment.p_vaddr;
          const uintptr_t begin = (first + page_bytes - 1) / page_bytes * page_bytes;
          const uintptr_t end = (first + segment.p_filesz) / page_bytes * page_bytes;
          // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
          if (begin < end) madvise(reinterpret_cast<void*>(begin), end - begin, MADV_DONTNEED);
        }
        return 0;
      },
      nullptr);
}

}  // namespace regent::server
