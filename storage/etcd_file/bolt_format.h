// The database file of etcd: member/snap/db in its data directory, and the files of `etcdctl snapshot save`. The format
// is that of bbolt, a B+ tree for each bucket. Numbers are little-endian.
//
//   file        = page*                            page 0, page 1, ... of `page_bytes` each
//   page        = id:8 flags:2 count:2 overflow:4 element{count} data
//   meta page   = header magic:4 version:4 page_bytes:4 0:4 root:8 0:8 freelist:8 pages:8 transaction:8 sum:8
//   leaf        element = flags:4 position:4 key_bytes:4 value_bytes:4        data: each key with its value behind it
//   branch      element = position:4 key_bytes:4 child:8                      data: the first key of each child
//
// `position` counts from the first byte of the element. A page whose content does not fit has `overflow` further pages;
// their numbers are skipped. Pages 0 and 1 are meta pages, and the valid one with the higher transaction counts. `sum` is
// the FNV-1a hash (64 bits) of the 56 bytes before it. The root is a leaf with one element for each bucket: its name,
// flags 1, and as its value root:8 sequence:8. With root 0, a whole leaf page of its own follows (the bucket is inline).
//
// To change a tree, bbolt needs more than to read it: every branch has at least two children, all leaves are at the same
// depth, only a root is empty, and a branch has exactly the first key of each child.
//
// Example: an inline bucket without keys is the value
//   00{16}  00 00 00 00 00 00 00 00  02 00  00 00  00 00 00 00.
//
// A snapshot file ends with the SHA-256 hash of all bytes before it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace regent::storage::bolt {

inline constexpr uint32_t kMagic = 0xED0CDAED;
inline constexpr uint32_t kVersion = 2;
inline constexpr uint64_t kNoFreeList = UINT64_MAX;

inline constexpr size_t kPageBytes = 4096;  // of files that Regent writes
inline constexpr size_t kHeaderBytes = 16;
inline constexpr size_t kElementBytes = 16;
inline constexpr size_t kMetaBytes = 64;
inline constexpr size_t kBucketBytes = 16;  // root and sequence

enum PageFlags : uint16_t { kBranch = 1, kLeaf = 2, kMeta = 4, kFreeList = 16 };
inline constexpr uint32_t kBucketElement = 1;

inline constexpr size_t kChildrenMin = 2;
inline constexpr size_t kElementsMax = 0xFFFE;
inline constexpr size_t kSnapshotHashBytes = 32;

inline uint64_t Fnv1a(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : bytes) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

}  // namespace regent::storage::bolt
