#include "services/store/replication/raft_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "bus/sim/world.h"
#include "services/store/replication/testing/memory_disk.h"

namespace kubus::store {
namespace {

using ::testing::HasSubstr;

class RaftLogTest : public ::testing::Test {
 protected:
  Status open() {
    log_.reset();
    memory_->restore_power();
    failed_ = false;
    auto log =
        RaftLog::open(disk_, {.segment_bytes = 2048, .cached_bytes = 512, .zeroed_bytes = 1024});
    if (!log) return log.error();
    log_ = *std::move(log);
    log_->start(host_.ports().workers, [this](const Status& s) { failed_ |= !s; });
    return log_->set_identity({.id = 7});
  }
  void append(uint64_t index, uint64_t term, const std::string& text) {
    LogEntry entry{.term = term, .data = Payload::copy_of(as_bytes(text))};
    log_->append(index, {&entry, 1});
  }
  void append_synced(int count) {
    for (int i = 0; i < count; ++i) {
      append(log_->last_index() + 1, 1,
             "entry " + std::to_string(log_->last_index() + 1) + padding_);
      world_.settle();
    }
  }
  std::string text_at(uint64_t index) {
    auto entry = log_->entry(index);
    return entry ? std::string(as_text(entry->data.view())) : entry.error().message;
  }
  // Flips a bit of the first occurrence.
  void damage(std::string_view text) {
    for (auto& [name, bytes] : memory_->files) {
      size_t at = as_text(bytes).find(text);
      if (at == std::string_view::npos) continue;
      bytes[at] ^= 1;
      return;
    }
    FAIL() << "no file has " << text;
  }

  bus::sim::World world_{1};
  bus::sim::Host& host_ = world_.add_host("member");
  std::shared_ptr<testing::MemoryDisk> memory_ = std::make_shared<testing::MemoryDisk>();
  std::shared_ptr<Disk> disk_ = memory_;
  std::unique_ptr<RaftLog> log_;
  std::string padding_ = std::string(200, '.');
  bool failed_ = false;
};

TEST_F(RaftLogTest, KeepsEntriesVoteAndBaseInFiles) {
  std::string directory = ::testing::TempDir() + "raft-log-" + std::to_string(::getpid());
  disk_ = *open_disk(directory);
  ASSERT_TRUE(open());
  append_synced(40);
  append(38, 2, "replaced");
  world_.settle();
  log_->trim(30, 0);
  world_.settle();
  uint64_t base = log_->base().index;
  EXPECT_THAT(base, ::testing::AllOf(::testing::Gt(20U), ::testing::Le(30U)));
  ASSERT_TRUE(log_->set_identity({.id = 7, .term = 2, .voted_for = 9}));

  auto again = RaftLog::open(disk_);
  ASSERT_TRUE(again) << again.error().message;
  log_ = *std::move(again);
  EXPECT_EQ(log_->identity().voted_for, 9U);
  EXPECT_EQ(log_->base().index, base);
  EXPECT_EQ(log_->last_index(), 38U);
  EXPECT_EQ(text_at(37), "entry 37" + padding_);
  EXPECT_EQ(text_at(38), "replaced");
  EXPECT_TRUE(log_->covers(38, 2));
  EXPECT_FALSE(log_->covers(38, 1));
  std::filesystem::remove_all(directory);
}

TEST_F(RaftLogTest, AReplacedEntryIsNotDurableByTheSyncOfTheOldOne) {
  ASSERT_TRUE(open());
  append(1, 1, "old");
  append(1, 2, "new");
  ASSERT_TRUE(
      world_.run_until([&] { return !memory_->list()->empty() && memory_->files.size() > 1; }));
  EXPECT_EQ(log_->durable_index(), 0U);
  world_.settle();
  EXPECT_EQ(log_->durable_index(), 1U);
}

TEST_F(RaftLogTest, RefusesDamageBeforeLaterEntries) {
  ASSERT_TRUE(open());
  append_synced(30);
  auto sound = memory_->files;
  for (const char* text : {"entry 3.", "entry 9.", "entry 29."}) {
    damage(text);
    Status s = open();
    ASSERT_FALSE(s) << text;
    EXPECT_THAT(s.error().message, HasSubstr(".log at offset"));
    memory_->files = sound;
  }
  memory_->files["identity"][9] ^= 1;
  EXPECT_THAT(open().error().message, HasSubstr("log/identity: it is damaged"));
}

TEST_F(RaftLogTest, ReportsDamageThatItMeetsWhileReading) {
  ASSERT_TRUE(open());
  append_synced(10);
  damage("entry 2.");
  EXPECT_THAT(text_at(2), HasSubstr("entry 2 is damaged"));
}

TEST_F(RaftLogTest, DurableEntriesSurviveRandomPowerCuts) {
  bus::Random& random = world_.random();
  std::vector<std::string> entries;
  uint64_t committed = 0, serial = 0;
  ASSERT_TRUE(open());
  for (int round = 0; round < 300; ++round) {
    for (uint64_t steps = random.below(30); !failed_; --steps) {
      if (steps == 0) memory_->cut_power([&] { return random.next(); });
      if (random.below(8) == 0)
        entries.resize(committed + random.below(entries.size() - committed + 1));
      entries.push_back(std::to_string(++serial) + std::string(random.below(700), '.'));
      append(entries.size(), serial, entries.back());
      if (random.below(3) == 0) world_.run_for(std::chrono::milliseconds(2));
      if (random.below(4) == 0) committed = log_->durable_index();
      if (random.below(10) == 0) log_->trim(committed, random.below(3));
    }
    uint64_t durable = log_->durable_index();
    Status s = open();
    ASSERT_TRUE(s) << "round " << round << ": " << s.error().message;
    ASSERT_GE(log_->last_index(), durable);
    entries.resize(log_->last_index());
    for (uint64_t i = log_->base().index + 1; i <= log_->last_index(); ++i) {
      if (i > durable) entries[i - 1] = text_at(i);
      ASSERT_EQ(text_at(i), entries[i - 1]) << "round " << round << ", entry " << i;
    }
  }
  EXPECT_GT(log_->base().index, 1000U);
}

}  // namespace
}  // namespace kubus::store
