// Damages the files of a real RocksDB store: every byte changed, every sector zeroed, truncated, missing. A separate
// process opens each damaged copy, because the store ends the process when it reads a damaged block. (RK-62)
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "glog/logging.h"
#include "storage/engine/keys.h"
#include "storage/engine/rocks_engine.h"
#include "storage/engine/rocks_reader.h"
#include "storage/mvcc/key_tally.h"
#include "tests/corrupt/matrix.h"

namespace regent::testing {
namespace {

namespace fs = std::filesystem;
using Rows = std::map<std::string, std::string>;

constexpr uint64_t kSectorBytes = 512;
constexpr size_t kStates = 3;
constexpr unsigned kSecondsMax = 60;

constexpr char kStoreChanged[] = "one byte changed";
constexpr char kStoreZeroed[] = "one sector zeroed";
constexpr char kStoreCut[] = "cut off";
constexpr char kStoreMissing[] = "missing";

constexpr char kSame[] = "harmless: every row is there";
constexpr char kOlder[] =
    "an older flushed state: the log behind it is replayed, or the node stops because it begins later";
constexpr char kNotOpened[] = "stops: the store cannot be opened";
constexpr char kNotRead[] = "stops: the store cannot be read";
constexpr char kAssertion[] = "stops: an assertion of RocksDB fails";

// Exit codes of the process that reads a store.
enum Exit : int { kFoundState = 10, kStoreRefused = 20, kWrongRows = 30 };

storage::RocksOptions StoreOptions(storage::RocksMutant mutant) {
  return {.memory_bytes = 4 << 20, .background_threads = 1, .unsafe_no_sync = true, .mutant = mutant};
}

std::string ReadFile(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

void WriteFile(const fs::path& path, const std::string& content) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << content;
}

// The expected rows after each flush: keys with several versions, one of them with a value that is large enough for a
// blob file, and one row that changes every time.
std::vector<Rows> MakeStates() {
  std::mt19937_64 random(11);
  std::vector<Rows> states;
  Rows rows;
  for (size_t state = 1; state <= kStates; ++state) {
    for (int i = 0; i < 40; ++i) {
      const std::string key = "/registry/pods/" + std::to_string(random() % 60);
      std::string value(i == 0 ? storage::kBlobBytesMin + 100 : 40 + random() % 200, '\0');
      for (char& byte : value) byte = static_cast<char>(random());
      const storage::Position position{static_cast<int64_t>(state * 1000) + i, 0};
      rows[storage::VersionRow(key, position)] = value;
      rows[storage::EventRow(position)] = key;
    }
    rows[std::string(storage::kCountersRow)] = "state " + std::to_string(state);
    states.push_back(rows);
  }
  return states;
}

// Runs `work` in a child process, so that this process has none of the store's threads. Returns the exit code, or the
// negated signal. The child's stderr goes to the file `words`.
int RunApart(const fs::path& words, const std::function<int()>& work) {
  std::fflush(stdout);
  const pid_t child = ::fork();
  CHECK_GE(child, 0);
  if (child == 0) {
    const int file = ::open(words.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
    ::dup2(file, STDERR_FILENO);
    ::alarm(kSecondsMax);
    ::_exit(work());
  }
  int status = 0;
  CHECK_EQ(::waitpid(child, &status, 0), child);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

void MakeStore(const std::string& folder, const std::vector<Rows>& states) {
  const auto engine = storage::OpenRocksEngine(folder, 1, StoreOptions(storage::RocksMutant::kNone));
  CHECK(engine.ok()) << engine.status();
  Rows written;
  for (const Rows& state : states) {
    storage::Batch batch;
    for (const auto& [row, value] : state) {
      if (const auto had = written.find(row); had == written.end() || had->second != value) batch.Put(row, value);
    }
    (*engine)->Write(batch);
    CHECK((*engine)->Flush().ok());
    written = state;
  }
}

Rows ReadAll(const storage::Engine& engine) {
  Rows rows;
  const auto iterator = engine.Iterate("\xff", storage::Scope::kAll);
  for (iterator->Seek(""); iterator->Valid(); iterator->Next()) rows.emplace(iterator->row(), iterator->value());
  return rows;
}

// Point reads, and one-key reads, which use the bloom filters, must return the same rows as the scan.
bool PointReadsAgree(const storage::Engine& engine, const Rows& rows) {
  for (const auto& [row, value] : rows) {
    std::string got;
    if (!engine.Get(row, &got) || got != value) return false;
    if (row[0] != storage::kVersionRows) continue;
    const std::string prefix(storage::PrefixOfVersionRow(row));
    const auto iterator = engine.Iterate(storage::AfterKeyPrefix(prefix), storage::Scope::kOneKey);
    iterator->Seek(row);
    if (!iterator->Valid() || iterator->row() != row || iterator->value() != value) return false;
  }
  return true;
}

int LookAt(const std::string& folder, const std::vector<Rows>& states, storage::RocksMutant mutant) {
  const auto engine = storage::OpenRocksEngine(folder, 1, StoreOptions(mutant));
  if (!engine.ok()) return std::fprintf(stderr, "%s\n", engine.status().ToString().c_str()), kStoreRefused;
  const Rows rows = ReadAll(**engine);
  if (rows.empty()) return kFoundState;
  const auto state = std::find(states.begin(), states.end(), rows);
  if (state == states.end() || !PointReadsAgree(**engine, rows)) return kWrongRows;
  return kFoundState + static_cast<int>(state - states.begin()) + 1;
}

class StoreDamage {
 public:
  StoreDamage(const std::string& folder, storage::RocksMutant mutant)
      : root_(folder), copy_(root_ / "copy"), states_(MakeStates()), mutant_(mutant) {
    fs::remove_all(root_);
    fs::create_directories(root_);
    CHECK_EQ(RunApart(root_ / "words", [this] { return MakeStore(root_ / "store", states_), 0; }), 0);
    for (const auto& entry : fs::directory_iterator(root_ / "store")) {
      const std::string name = entry.path().filename();
      files_[name] = ReadFile(entry.path());
    }
  }
  ~StoreDamage() { fs::remove_all(root_); }

  const std::map<std::string, std::string>& files() const { return files_; }

  // Opens a copy of the store in which one file has this content; nullptr: the file is missing.
  int OpenWith(const std::string& damaged, const std::string* content) {
    fs::remove_all(copy_);
    fs::create_directories(copy_);
    for (const auto& [name, good] : files_) {
      // The store never changes a file in place, so hard links are sufficient for the undamaged files.
      if (name != damaged) fs::create_hard_link(root_ / "store" / name, copy_ / name);
    }
    if (content != nullptr) WriteFile(copy_ / damaged, *content);
    ++opens_;
    return RunApart(root_ / "words", [this] { return LookAt(copy_, states_, mutant_); });
  }

  // Classifies the result of a start and adds it to the table.
  void Judge(const std::string& name, const std::string& where, const char* column, int result, OutcomeTable& table) {
    const std::string region = RegionOf(name);
    const bool names_states = region.starts_with("MANIFEST") || region.starts_with("CURRENT");
    const std::string words = ReadFile(root_ / "words");
    if (result == kFoundState + static_cast<int>(kStates)) return table.Add(region, column, kSame);
    if (result >= kFoundState && result < kFoundState + static_cast<int>(kStates) && names_states) {
      return table.Add(region, column, kOlder);
    }
    if (result == kStoreRefused && words.find("cannot be opened") != std::string::npos) {
      return table.Add(region, column, kNotOpened);
    }
    if (result < 0 && words.find("the store cannot be read") != std::string::npos) {
      return table.Add(region, column, kNotRead);
    }
    if (result == -SIGABRT && words.find("Assertion `") != std::string::npos) {
      return table.Add(region, column, kAssertion);
    }
    table.AddSilent(name + " " + where, "ended with " + std::to_string(result) + ": " + words.substr(0, 200));
  }

  uint64_t opens() const { return opens_; }
  bool has_planted_bug() const { return mutant_ != storage::RocksMutant::kNone; }

 private:
  static std::string RegionOf(const std::string& name) {
    if (name.ends_with(".sst")) return "table files (.sst)";
    if (name.ends_with(".blob")) return "large values (.blob)";
    if (name.starts_with("MANIFEST")) return "MANIFEST";
    if (name.starts_with("OPTIONS")) return "OPTIONS";
    if (name.ends_with(".log")) return "the empty write-ahead log (.log)";
    return name;
  }

  const fs::path root_;
  const fs::path copy_;
  const std::vector<Rows> states_;
  const storage::RocksMutant mutant_;
  std::map<std::string, std::string> files_;
  uint64_t opens_ = 0;
};

void ChangeBytes(StoreDamage& store, const std::string& name, const MatrixOptions& options, OutcomeTable& table) {
  const std::string& good = store.files().at(name);
  const bool few = name.starts_with("OPTIONS") || name.ends_with(".sst") || store.has_planted_bug();
  const uint64_t step = few ? options.stride : 1;
  for (int pattern = 0; pattern < (few ? 1 : options.patterns); ++pattern) {
    for (uint64_t offset = options.seed % step; offset < good.size(); offset += step) {
      std::string content = good;
      content[offset] = Flip(content[offset], offset, pattern);
      if (content[offset] == good[offset]) continue;
      store.Judge(name, "at " + std::to_string(offset), kStoreChanged, store.OpenWith(name, &content), table);
    }
  }
}

void DamageRest(StoreDamage& store, const std::string& name, OutcomeTable& table) {
  const std::string& good = store.files().at(name);
  for (uint64_t offset = 0; offset < good.size(); offset += kSectorBytes) {
    std::string content = good;
    const uint64_t bytes = std::min<uint64_t>(kSectorBytes, good.size() - offset);
    content.replace(offset, bytes, bytes, '\0');
    store.Judge(name, "zeroed at " + std::to_string(offset), kStoreZeroed, store.OpenWith(name, &content), table);
  }
  // Truncate at every length near the end, where a crash would do it, and at every sector boundary.
  for (uint64_t bytes = 0; bytes < good.size(); ++bytes) {
    if (bytes % kSectorBytes != 0 && bytes + 24 < good.size()) continue;
    const std::string content = good.substr(0, bytes);
    store.Judge(name, "cut at " + std::to_string(bytes), kStoreCut, store.OpenWith(name, &content), table);
  }
  store.Judge(name, "missing", kStoreMissing, store.OpenWith(name, nullptr), table);
}

// The matrix must detect a store that ignores checksums, for each kind of file that holds data.
bool FindsPlantedBug(const MatrixOptions& options, std::string_view kind) {
  StoreDamage store(options.folder, storage::RocksMutant::kBlocksUnchecked);
  OutcomeTable table("planted bug, no checksums in files " + std::string(kind), {kStoreChanged});
  for (const auto& [name, content] : store.files()) {
    if (!name.ends_with(kind)) continue;
    MatrixOptions coarse = options;
    coarse.stride = content.size() / 60;
    ChangeBytes(store, name, coarse, table);
    if (table.silent() > 0) break;
  }
  std::printf("planted bug, no checksums in files %s: %llu silent places found\n", std::string(kind).c_str(),
              static_cast<unsigned long long>(table.silent()));
  return table.silent() > 0;
}

// With memtables of 64 KiB, the first level holds 256 KiB. So these 3 MB form several levels of several tables.
int MakeLevels(const std::string& folder, uint64_t seed) {
  const auto engine = storage::OpenRocksEngine(folder, 1, {.memory_bytes = 512 << 10, .unsafe_no_sync = true});
  std::mt19937_64 random(seed);
  for (int i = 1; i <= 3500; ++i) {
    std::string value(900, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    storage::Batch batch;
    batch.Put(storage::VersionRow(std::to_string(random()), {i, 0}), value);
    (*engine)->Write(batch);
    if (i == 3000) CHECK((*engine)->space()->Defragment().ok());
    if (i > 3000 && i % 50 == 0) CHECK((*engine)->Flush().ok());
  }
  return 0;
}

// Returns 0 if a scan by the engine, or by the reader for restores, ends without an error.
int ScanWith(bool reader, const std::string& folder) {
  absl::Status status;
  if (reader) {
    const auto opened = storage::RocksReader::Open(folder);
    status =
        opened.ok() ? storage::ForEachTallied(**opened, [](auto, auto) { return absl::OkStatus(); }) : opened.status();
  } else {
    const auto engine = storage::OpenRocksEngine(folder, 1, {.unsafe_no_sync = true});
    status = engine.status();
    if (engine.ok()) ReadAll(**engine);
  }
  std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : kStoreRefused;
}

// A scan enters a table by a seek, or by a step from the previous table of its level. Both must report damage.
bool EveryTableIsChecked(const MatrixOptions& options) {
  const fs::path root = options.folder, store = root / "store", copy = root / "copy", words = root / "words";
  fs::create_directories(root);
  CHECK_EQ(RunApart(words, [&] { return MakeLevels(store, options.seed); }), 0) << ReadFile(words);
  CHECK_EQ(RunApart(words, [&] { return ScanWith(false, store) + ScanWith(true, store); }), 0) << ReadFile(words);
  int tables = 0, silent = 0;
  for (const auto& entry : fs::directory_iterator(store)) {
    const std::string name = entry.path().filename();
    if (!name.ends_with(".sst")) continue;
    fs::remove_all(copy);
    fs::copy(store, copy);
    fs::remove(copy / name);
    if (RunApart(words, [&] { return ScanWith(true, copy); }) == 0) continue;  // left by an interrupted compaction
    ++tables;
    std::string content = ReadFile(entry.path());
    content[100] ^= 1;
    WriteFile(copy / name, content);
    for (const bool reader : {true, false}) {
      if (RunApart(words, [&] { return ScanWith(reader, copy); }) != 0 &&
          ReadFile(words).find(name) != std::string::npos)
        continue;
      std::printf("FAILED: a scan does not report the damage in %s: %s\n", name.c_str(), ReadFile(words).c_str());
      ++silent;
    }
  }
  fs::remove_all(root);
  std::printf("%d tables in several levels damaged, %d silent\n", tables, silent);
  return tables >= 20 && silent == 0;
}

}  // namespace

bool StoreMatrix(const MatrixOptions& options) {
  CHECK(!options.folder.empty()) << "--folder is missing";
  OutcomeTable table("store", {kStoreChanged, kStoreZeroed, kStoreCut, kStoreMissing});
  const bool levels = EveryTableIsChecked(options);
  bool right = true;
  {
    StoreDamage store(options.folder, storage::RocksMutant::kNone);
    for (const auto& [name, content] : store.files()) {
      std::printf("%s: %zu bytes\n", name.c_str(), content.size());
      ChangeBytes(store, name, options, table);
      DamageRest(store, name, table);
    }
    right = table.CountOf(kNotOpened) > 50 && table.CountOf(kNotRead) > 50 && store.opens() == table.places();
    if (!right) std::printf("FAILED: the matrix is not what it claims to be\n");
  }
  // RocksDB's files differ in each run, so the rarest outcomes may be missing.
  const auto use = options.page_use == OutcomeTable::Page::kCompare ? OutcomeTable::Page::kPartOf : options.page_use;
  right &= table.Close(options.page, use);
  const bool found = FindsPlantedBug(options, ".sst") && FindsPlantedBug(options, ".blob");
  return found && right && levels;
}

}  // namespace regent::testing
