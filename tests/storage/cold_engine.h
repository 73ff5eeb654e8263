// An engine in memory that pretends to have a cache, and counts the moves of its iterators. Threads: one.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tests/support/memory_engine.h"

namespace regent::storage {

class ColdEngine final : public MemoryEngine {
 public:
  ColdEngine() : MemoryEngine(std::make_shared<MemoryDisk>()) {}

  std::unique_ptr<RowIterator> Iterate(std::string upper_bound, Scope scope) const override {
    return std::make_unique<Rows>(*this, MemoryEngine::Iterate(std::move(upper_bound), scope), nullptr);
  }
  std::unique_ptr<RowIterator> IterateCached(std::string upper_bound, Scope scope, bool& missed) const override {
    return std::make_unique<Rows>(*this, MemoryEngine::Iterate(std::move(upper_bound), scope), &missed);
  }

  mutable int hits_left = 0;      // moves before the next miss
  mutable int waiting_moves = 0;  // of iterators that may wait for the disk

 private:
  class Rows final : public RowIterator {
   public:
    Rows(const ColdEngine& engine, std::unique_ptr<RowIterator> rows, bool* missed)
        : engine_(engine), rows_(std::move(rows)), missed_(missed) {}

    void Seek(std::string_view row) override {
      CountMove();
      rows_->Seek(row);
    }
    void Next() override {
      CountMove();
      rows_->Next();
    }
    bool Valid() const override { return (missed_ == nullptr || !*missed_) && rows_->Valid(); }
    std::string_view row() const override { return rows_->row(); }
    std::string_view value() const override { return rows_->value(); }

   private:
    void CountMove() {
      if (missed_ == nullptr) {
        ++engine_.waiting_moves;
      } else if (engine_.hits_left-- <= 0) {
        *missed_ = true;
      }
    }

    const ColdEngine& engine_;
    const std::unique_ptr<RowIterator> rows_;
    bool* const missed_;
  };
};

}  // namespace regent::storage
