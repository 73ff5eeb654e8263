// Tells RocksOptions::on_damage about the errors that are damage. Threads: any.
#pragma once

#include <cerrno>
#include <string>
#include <system_error>

#include "rocksdb/listener.h"
#include "storage/engine/rocks_cached_reads.h"
#include "storage/engine/rocks_engine.h"

namespace regent::storage {

class DamageListener final : public rocksdb::EventListener {
 public:
  explicit DamageListener(const RocksOptions& options) : on_damage_(options.on_damage) {}

  // Returns the text of the error.
  std::string Report(const rocksdb::Status& error) const {
    std::string text = RocksErrorText(error);
    if (on_damage_ && IsDamage(error)) on_damage_(text);
    return text;
  }
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) override { Report(*error); }

  // Errors that a new store would meet, too, are no damage. RocksDB has only the system's text for them.
  static bool IsDamage(const rocksdb::Status& error) {
    for (const int number : {EACCES, EPERM, EROFS, EMFILE, ENFILE, ENOMEM, ENOSPC, EDQUOT, EAGAIN}) {
      if (error.ToString().find(std::generic_category().message(number)) != std::string::npos) return false;
    }
    return !error.IsNoSpace() && !error.IsShutdownInProgress() && !error.IsIncomplete();
  }

 private:
  const std::function<void(const std::string&)> on_damage_;
};

}  // namespace regent::storage
