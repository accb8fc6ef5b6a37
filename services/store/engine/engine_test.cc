// Tests the contract of Engine with each adapter, then what only files can show.
#include "services/store/engine/engine.h"

#include <gtest/gtest.h>

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include <fstream>
#include <iterator>

#include <filesystem>
#include <map>
#include <random>

#include "schemas/lib/options/crash.h"
#include "services/store/engine/lmdb.h"
#include "services/store/engine/memory.h"

namespace kubus::store {
namespace {

class TempDir {
 public:
  TempDir() {
    std::string pattern = std::filesystem::temp_directory_path() / "kubus-engine-XXXXXX";
    path_ = mkdtemp(pattern.data());
  }
  ~TempDir() { std::filesystem::remove_all(path_); }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

Put set(Keyspace space, std::string_view key, std::string_view value) {
  return {space, false, as_bytes(key), as_bytes(value)};
}
Put erased(Keyspace space, std::string_view key) {
  return {space, true, as_bytes(key), {}};
}

std::string text(const Snapshot& s, Keyspace space, std::string_view key) {
  auto v = s.get(space, as_bytes(key));
  return v ? std::string(as_text(*v)) : "-";
}

class EngineTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override { open(); }
  void open() {
    engine_.reset();
    if (GetParam()) {
      auto opened = open_lmdb({dir_.path() + "/t", 1 << 30, 16});
      ASSERT_TRUE(opened.ok()) << opened.error().message;
      engine_ = *std::move(opened);
    } else {
      engine_ = open_memory(tables_);
    }
  }
  std::shared_ptr<const Snapshot> now() { return engine_->snapshot().value(); }

  TempDir dir_;
  std::shared_ptr<MemoryTables> tables_ = std::make_shared<MemoryTables>();
  std::unique_ptr<Engine> engine_;
};
INSTANTIATE_TEST_SUITE_P(Adapters, EngineTest, ::testing::Bool(),
                         [](const auto& info) { return info.param ? "lmdb" : "memory"; });

TEST_P(EngineTest, a_snapshot_does_not_change) {
  ASSERT_TRUE(engine_->write({{set(Keyspace::kObjects, "a", "1")}}).ok());
  auto before = now();
  ASSERT_TRUE(
      engine_->write({{set(Keyspace::kObjects, "a", "2"), erased(Keyspace::kObjects, "none")}})
          .ok());
  EXPECT_EQ(text(*before, Keyspace::kObjects, "a"), "1");
  EXPECT_EQ(text(*now(), Keyspace::kObjects, "a"), "2");
  EXPECT_EQ(text(*now(), Keyspace::kDead, "a"), "-");
}

TEST_P(EngineTest, the_last_put_of_a_key_wins) {
  ASSERT_TRUE(engine_
                  ->write({{set(Keyspace::kMeta, "k", "1"), erased(Keyspace::kMeta, "k"),
                            set(Keyspace::kMeta, "k", "2"), set(Keyspace::kMeta, "z", "3"),
                            erased(Keyspace::kMeta, "z")}})
                  .ok());
  EXPECT_EQ(text(*now(), Keyspace::kMeta, "k"), "2");
  EXPECT_EQ(text(*now(), Keyspace::kMeta, "z"), "-");
}

TEST_P(EngineTest, writes_survive_reopening) {
  std::string big(300'000, 'x');
  ASSERT_TRUE(engine_->write({{set(Keyspace::kJournal, "k", big)}}).ok());
  open();
  EXPECT_EQ(text(*now(), Keyspace::kJournal, "k"), big);
}

TEST_P(EngineTest, behaves_like_an_ordered_map) {
  std::mt19937_64 random(7);
  std::map<std::string, std::string> model;
  for (int round = 0; round < 60; ++round) {
    std::vector<std::pair<std::string, std::string>> texts(20);
    std::vector<Put> puts;
    for (auto& [k, v] : texts) {
      k = std::string(1 + random() % 3, static_cast<char>(random() % 256));
      v = std::to_string(random());
      bool erase = random() % 3 == 0;
      erase ? void(model.erase(k)) : void(model[k] = v);
      puts.push_back({Keyspace::kIndex, erase, as_bytes(k), as_bytes(v)});
    }
    ASSERT_TRUE(engine_->write(puts).ok());
    auto snapshot = now();
    auto cursor = snapshot->cursor(Keyspace::kIndex);
    std::map<std::string, std::string> seen;
    for (cursor->lower_bound({}); cursor->valid(); cursor->next()) {
      seen.emplace_hint(seen.end(), as_text(cursor->key()), as_text(cursor->value()));
    }
    ASSERT_EQ(seen, model);
    std::string probe(1, static_cast<char>(random() % 256));
    cursor->lower_bound(as_bytes(probe));
    auto expected = model.lower_bound(probe);
    ASSERT_EQ(cursor->valid(), expected != model.end());
    if (!cursor->valid()) continue;
    ASSERT_EQ(as_text(cursor->key()), expected->first);
    cursor->prev();
    ASSERT_EQ(cursor->valid(), expected != model.begin());
    if (cursor->valid()) {
      ASSERT_EQ(as_text(cursor->key()), std::prev(expected)->first);
    }
  }
}

TEST_P(EngineTest, values_of_eight_byte_keys_are_aligned) {
  std::vector<std::string> keys, values;
  for (int i = 0; i < 200; ++i) {
    keys.push_back("key" + std::to_string(10000 + i));
    values.push_back(std::string(8 * (1 + i * 7 % 600), 'v'));
  }
  std::vector<Put> puts;
  for (int i = 0; i < 200; ++i) puts.push_back(set(Keyspace::kJournal, keys[i], values[i]));
  ASSERT_TRUE(engine_->write(puts).ok());
  auto snapshot = now();
  for (const std::string& key : keys) {
    auto value = snapshot->get(Keyspace::kJournal, as_bytes(key));
    ASSERT_TRUE(value);
    EXPECT_EQ(reinterpret_cast<uintptr_t>(value->data()) % 8, 0u) << key;
  }
}

TEST_P(EngineTest, a_snapshot_outlives_its_engine) {
  ASSERT_TRUE(engine_->write({{set(Keyspace::kObjects, "a", "1")}}).ok());
  auto snapshot = now();
  engine_.reset();
  EXPECT_EQ(text(*snapshot, Keyspace::kObjects, "a"), "1");
}

TEST(Lmdb, a_full_map_is_an_error_and_stays_readable) {
  TempDir dir;
  auto engine = open_lmdb({dir.path(), 1 << 20, 16}).value();
  ASSERT_TRUE(engine->write({{set(Keyspace::kObjects, "a", "1")}}).ok());
  std::string big(2 << 20, 'x');
  Status full = engine->write({{set(Keyspace::kObjects, "b", big)}});
  ASSERT_FALSE(full.ok());
  EXPECT_EQ(full.error().code, Code::kUnavailable);
  EXPECT_NE(full.error().message.find("full"), std::string::npos) << full.error().message;
  EXPECT_EQ(text(*engine->snapshot().value(), Keyspace::kObjects, "a"), "1");
  EXPECT_TRUE(engine->write({{erased(Keyspace::kObjects, "a")}}).ok());
}

TEST(Lmdb, tables_and_their_copy_fit_into_39_address_bits) {
  constexpr uint64_t kSpace = uint64_t{1} << 39, kProgram = 1 << 30;
  uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  // Sanitizers reserve terabytes before the test begins.
  const uint64_t used = pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_AS, &before), 0);
  const rlimit small{used + kSpace - kProgram, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_AS, &small), 0);
  TempDir dir;
  auto tables = open_lmdb({dir.path() + "/tables"}), copy = open_lmdb({dir.path() + "/copy"});
  ASSERT_EQ(setrlimit(RLIMIT_AS, &before), 0);
  ASSERT_TRUE(tables.ok() && copy.ok());
  EXPECT_EQ((*tables)->usage().size, kSpace / 2);
  EXPECT_EQ((*copy)->usage().size, kSpace / 4);
  EXPECT_TRUE((*copy)->write({{set(Keyspace::kObjects, "a", "1")}}).ok());
  // The copy becomes the member's tables, with their full size.
  copy->reset();
  tables->reset();
  EXPECT_EQ(open_lmdb({dir.path() + "/copy"}).value()->usage().size, kSpace / 2);
}

TEST(Lmdb, trimming_frees_the_disk_except_for_what_snapshots_read) {
  TempDir dir;
  auto engine = open_lmdb({dir.path(), 1 << 30, 16}).value();
  const std::string first(4 << 20, '1'), second(4 << 20, '2');
  ASSERT_TRUE(
      engine->write({{set(Keyspace::kObjects, "a", first), set(Keyspace::kObjects, "b", second)}})
          .ok());
  auto before = engine->snapshot().value();
  ASSERT_TRUE(engine->write({{erased(Keyspace::kObjects, "a")}}).ok());
  engine->trim();
  EXPECT_TRUE(text(*before, Keyspace::kObjects, "a") == first);
  EXPECT_GE(engine->usage().unused, first.size());
  before.reset();
  engine->trim();
  EXPECT_LT(engine->usage().unused, first.size() / 10);
  ASSERT_TRUE(engine->write({{set(Keyspace::kObjects, "c", first)}}).ok());
  engine.reset();
  auto after = open_lmdb({dir.path(), 1 << 30, 16}).value()->snapshot().value();
  EXPECT_TRUE(text(*after, Keyspace::kObjects, "b") == second);
  EXPECT_TRUE(text(*after, Keyspace::kObjects, "c") == first);
}

TEST(Lmdb, a_truncated_file_is_reported_with_the_remedy) {
  TempDir dir;
  const std::string path = dir.path() + "/data.mdb", value(200'000, 'x');
  ASSERT_TRUE(open_lmdb({dir.path(), 1 << 30, 16})
                  .value()
                  ->write({{set(Keyspace::kObjects, "a", value)}})
                  .ok());
  uintmax_t whole = std::filesystem::file_size(path);
  for (uintmax_t size : {whole - 1, whole / 2, uintmax_t{8192}, uintmax_t{100}, uintmax_t{0}}) {
    std::filesystem::resize_file(path, size);
    for (bool read_only : {true, false}) {
      auto engine =
          open_lmdb({.directory = dir.path(), .map_size = 1 << 30, .read_only = read_only});
      ASSERT_FALSE(engine.ok()) << size;
      EXPECT_NE(engine.error().message.find("data.mdb is truncated; restore"), std::string::npos)
          << engine.error().message;
    }
  }
}

TEST(Lmdb, reports_a_directory_that_cannot_be_created) {
  auto engine = open_lmdb({"/proc/nowhere/tables", 1 << 20, 16});
  ASSERT_FALSE(engine.ok());
  EXPECT_NE(engine.error().message.find("/proc/nowhere/tables"), std::string::npos);
}

TEST(Lmdb, a_killed_writer_leaves_complete_transactions) {
  TempDir dir;
  int ready[2];
  ASSERT_EQ(pipe(ready), 0);
  pid_t child = fork();
  if (child == 0) {
    auto engine = open_lmdb({dir.path(), 1 << 30, 16}).value();
    for (uint64_t i = 1;; ++i) {
      std::string n = std::to_string(i);
      if (!engine->write({{set(Keyspace::kMeta, "a", n), set(Keyspace::kObjects, "b", n)}}).ok())
        _exit(1);
      if (write(ready[1], "x", 1) != 1) _exit(1);
    }
  }
  char c;
  for (int i = 0; i < 5; ++i) ASSERT_EQ(read(ready[0], &c, 1), 1);
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
  auto engine = open_lmdb({dir.path(), 1 << 30, 16}).value();
  auto snapshot = engine->snapshot().value();
  EXPECT_GE(std::stoi(text(*snapshot, Keyspace::kMeta, "a")), 5);
  EXPECT_EQ(text(*snapshot, Keyspace::kMeta, "a"), text(*snapshot, Keyspace::kObjects, "b"));
}

TEST(Memory, a_failing_write_changes_nothing) {
  auto tables = std::make_shared<MemoryTables>();
  auto engine = open_memory(tables);
  tables->set_failure("disk failure");
  EXPECT_EQ(engine->write({{set(Keyspace::kMeta, "a", "1")}}).error().message, "disk failure");
  EXPECT_EQ(text(*engine->snapshot().value(), Keyspace::kMeta, "a"), "-");
}

TEST(Memory, corrupted_values_do_not_affect_older_snapshots) {
  auto tables = std::make_shared<MemoryTables>();
  auto engine = open_memory(tables);
  ASSERT_TRUE(engine->write({{set(Keyspace::kMeta, "a", "abc")}}).ok());
  auto before = engine->snapshot().value();
  EXPECT_FALSE(tables->rot(Keyspace::kMeta, "a", 3));
  EXPECT_FALSE(tables->rot(Keyspace::kMeta, "b", 0));
  EXPECT_TRUE(tables->rot(Keyspace::kMeta, "a", 1));
  EXPECT_EQ(text(*engine->snapshot().value(), Keyspace::kMeta, "a"), "arc");
  EXPECT_EQ(text(*before, Keyspace::kMeta, "a"), "abc");
}

// An altered byte of a value or key in the file is reported with its table and key.
TEST(Lmdb, ReportsDamageWhenOpened) {
  for (std::string_view what : {"value-of-b", "key-b"}) {
    TempDir dir;
    {
      auto engine = open_lmdb({dir.path(), 1 << 20, 16}).value();
      for (std::string name : {"a", "b", "c"}) {
        std::string key = "key-" + name, value = "value-of-" + name;
        Put put{Keyspace::kObjects, false, as_bytes(key), as_bytes(value)};
        ASSERT_TRUE(engine->write(std::span(&put, 1)).ok());
      }
    }
    ASSERT_TRUE(open_lmdb({dir.path(), 1 << 20, 16}).ok());
    std::string path = dir.path() + "/data.mdb";
    std::ifstream in(path, std::ios::binary);
    std::string bytes(std::istreambuf_iterator<char>(in), {});
    for (size_t at = bytes.find(what); at != std::string::npos; at = bytes.find(what, at + 1))
      bytes[at + 2] ^= 0x10;
    std::ofstream(path, std::ios::binary) << bytes;
    auto engine = open_lmdb({dir.path(), 1 << 20, 16});
    ASSERT_FALSE(engine.ok());
    EXPECT_EQ(engine.error().code, Code::kInvalid);
    EXPECT_NE(engine.error().message.find("is damaged"), std::string::npos)
        << engine.error().message;
    EXPECT_NE(engine.error().message.find("objects"), std::string::npos) << engine.error().message;
  }
}

TEST(Lmdb, NamesDamageThatCrashesIt) {
  TempDir dir;
  Put put{Keyspace::kObjects, false, as_bytes("the-key"), as_bytes("a value")};
  ASSERT_TRUE(open_lmdb({dir.path(), 1 << 20, 16}).value()->write(std::span(&put, 1)).ok());
  std::string path = dir.path() + "/data.mdb";
  std::ifstream in(path, std::ios::binary);
  std::string bytes(std::istreambuf_iterator<char>(in), {});
  // The value's size is in the four bytes that begin eight before the key. It now ends behind the
  // file.
  bytes[bytes.rfind("the-key") - 6] = 4;
  std::ofstream(path, std::ios::binary) << bytes;
  auto open = [&] {
    log_stack_on_crash();
    (void)open_lmdb({dir.path(), 1 << 20, 16});
  };
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "sanitizers write their own reports";
#endif
  EXPECT_DEATH(open(), "data.mdb is probably damaged; restore a backup");
}

}  // namespace
}  // namespace kubus::store
