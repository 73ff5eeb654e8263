#include "storage/etcd_file/bolt_writer.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"

namespace regent::storage {
namespace {

void AppendLittleEndian(std::string& out, uint64_t value, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) out.push_back(static_cast<char>(value >> (8 * i)));
}

void AppendHeader(std::string& out, uint64_t id, uint16_t flags, size_t count, uint64_t overflow) {
  AppendLittleEndian(out, id, 8);
  AppendLittleEndian(out, flags, 2);
  AppendLittleEndian(out, count, 2);
  AppendLittleEndian(out, overflow, 4);
}

}  // namespace

BoltWriter::BoltWriter(std::vector<std::string> buckets, const BoltLayout& layout, std::string* out)
    : BoltWriter(std::move(buckets), out) {
  WriteMeta(0, layout);
  WriteMeta(1, layout);
}

void BoltWriter::WriteMeta(uint64_t id, const BoltLayout& layout) {
  std::string meta;
  AppendLittleEndian(meta, bolt::kMagic, 4);
  AppendLittleEndian(meta, bolt::kVersion, 4);
  AppendLittleEndian(meta, bolt::kPageBytes, 4);
  AppendLittleEndian(meta, 0, 4);
  AppendLittleEndian(meta, layout.root, 8);
  AppendLittleEndian(meta, 0, 8);
  AppendLittleEndian(meta, bolt::kNoFreeList, 8);
  AppendLittleEndian(meta, layout.pages, 8);
  AppendLittleEndian(meta, 2 - id, 8);  // page 0 has the newer transaction
  AppendLittleEndian(meta, bolt::Fnv1a(meta), 8);
  AppendHeader(*out_, id, bolt::kMeta, 0, 0);
  out_->append(meta);
  out_->append(bolt::kPageBytes - bolt::kHeaderBytes - meta.size(), '\0');
}

void BoltWriter::Add(size_t bucket, std::string_view key, uint64_t value_bytes, std::string_view value) {
  CHECK_LT(bucket, buckets_.size());
  CHECK_LE(roots_.size(), bucket) << "rows of a bucket that is complete";
  while (roots_.size() < bucket) FinishBucket();
  AddTo(0, key, {.key_bytes = key.size(), .value_bytes = value_bytes, .child = 0}, value);
}

void BoltWriter::AddTo(size_t level, std::string_view key, const Element& element, std::string_view value) {
  const uint64_t bytes = bolt::kElementBytes + element.key_bytes + element.value_bytes;
  const size_t elements_min = level == 0 ? 1 : bolt::kChildrenMin + 1;  // a branch passes one on to the next page
  if (levels_[level].elements.size() >= elements_min && levels_[level].bytes + bytes > bolt::kPageBytes) {
    level == 0 ? WriteChild(level) : SplitBranch(level);
  }
  Page& page = levels_[level];
  if (page.elements.empty()) page.first_key = key;
  if (level > 0) page.last_key = key;
  page.elements.push_back(element);
  page.bytes += bytes;
  if (out_ != nullptr) page.data.append(key).append(value);
}

// Writes a full branch without its last child, which begins the next branch. That one then has two children even if only one
// more follows.
void BoltWriter::SplitBranch(size_t level) {
  Page& page = levels_[level];
  const Element last = page.elements.back();
  const std::string last_key = page.last_key;
  page.elements.pop_back();
  page.bytes -= bolt::kElementBytes + last.key_bytes;
  if (out_ != nullptr) page.data.resize(page.data.size() - last.key_bytes);
  WriteChild(level);
  AddTo(level, last_key, last, {});
}

// Writes the page of the level, and adds it to the branch above.
void BoltWriter::WriteChild(size_t level) {
  const std::string first_key = std::exchange(levels_[level].first_key, {});
  const uint64_t id = WritePage(level);
  if (levels_.size() == level + 1) levels_.emplace_back();
  AddTo(level + 1, first_key, {.key_bytes = first_key.size(), .value_bytes = 0, .child = id}, {});
}

// Writes the page of the level and begins a new one. Returns its number.
uint64_t BoltWriter::WritePage(size_t level, uint32_t element_flags) {
  Page page = std::exchange(levels_[level], {});
  const uint64_t id = next_page_;
  const uint64_t pages = (page.bytes + bolt::kPageBytes - 1) / bolt::kPageBytes;
  next_page_ += pages;
  if (out_ == nullptr) return id;
  const size_t count = page.elements.size();
  AppendHeader(*out_, id, level == 0 ? bolt::kLeaf : bolt::kBranch, count, pages - 1);
  uint64_t data = 0;
  for (size_t i = 0; i < count; ++i) {
    const Element& element = page.elements[i];
    const uint64_t position = (count - i) * bolt::kElementBytes + data;
    if (level == 0) AppendLittleEndian(*out_, element_flags, 4);
    AppendLittleEndian(*out_, position, 4);
    AppendLittleEndian(*out_, element.key_bytes, 4);
    level == 0 ? AppendLittleEndian(*out_, element.value_bytes, 4) : AppendLittleEndian(*out_, element.child, 8);
    data += element.key_bytes + element.value_bytes;
  }
  out_->append(page.data);
  out_->append(pages * bolt::kPageBytes - page.bytes, '\0');
  return id;
}

// Writes the pages that are not full yet, from the leaves upwards. The last one is the bucket's root.
void BoltWriter::FinishBucket() {
  for (size_t level = 0; level + 1 < levels_.size(); ++level) WriteChild(level);
  roots_.push_back(levels_.back().elements.empty() ? 0 : WritePage(levels_.size() - 1));
  levels_ = std::vector<Page>(1);
}

BoltLayout BoltWriter::Finish() {
  while (roots_.size() < buckets_.size()) FinishBucket();
  for (size_t i = 0; i < buckets_.size(); ++i) {
    std::string value;
    AppendLittleEndian(value, roots_[i], 8);
    AppendLittleEndian(value, 0, 8);
    if (roots_[i] == 0) AppendHeader(value, 0, bolt::kLeaf, 0, 0);
    AddTo(0, buckets_[i], {.key_bytes = buckets_[i].size(), .value_bytes = value.size(), .child = 0}, value);
  }
  CHECK_EQ(levels_.size(), 1u) << "the buckets do not fit into one page";
  const uint64_t root = WritePage(0, bolt::kBucketElement);
  return {.root = root, .pages = next_page_};
}

}  // namespace regent::storage
