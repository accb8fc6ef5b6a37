// Tests the files of a replicated store's log under power cuts, as journal_power_test.cc does for
// the journal.
#include <gtest/gtest.h>

#include <random>

#include "services/store/power/disk.h"
#include "services/store/power/power_test.h"
#include "services/store/replication/raft_log.h"

namespace kubus::store::power {
namespace {

Result<std::unique_ptr<RaftLog>> open_log(const std::string& folder) {
  auto disk = open_disk(folder + "/log");
  if (!disk) return disk.error();
  return RaftLog::open(*disk,
                       {.segment_bytes = 4 << 10, .cached_bytes = 0, .zeroed_bytes = 4 << 10});
}

// What the log had reported as durable after a number of events.
struct Promise {
  size_t events = 0;
  uint64_t term = 0;
  std::vector<std::string> entries;
};

class LogRecording {
 public:
  explicit LogRecording(uint64_t seed) : random_(seed), disk_(folder_.path()) {
    open();
    for (int i = 0; i < 40 && !::testing::Test::HasFatalFailure(); ++i) step();
    disk_.stop();
  }

  // Returns the number of disks that it has recovered.
  size_t check(size_t max_at_once) {
    Moment moment(disk_.events(), random_() % 2 == 0 ? 512 : 4096);
    size_t laid = 0, promise = 0;
    for (size_t n = 0; n <= disk_.events().size() && !::testing::Test::HasFatalFailure(); ++n) {
      SCOPED_TRACE("cut after event " + std::to_string(n));
      moment.advance_to(n);
      while (promise + 1 < promises_.size() && promises_[promise + 1].events <= n) ++promise;
      for_outcomes(moment, max_at_once, std::ref(random_), [&](const Choose& choose) {
        Folder left;
        moment.lay(choose, left.path());
        recover(left.path(), promises_[promise]);
        ++laid;
      });
    }
    return laid;
  }

 private:
  void open() {
    log_.reset();
    workers_.run_all();
    disk_.revive();
    auto log = open_log(folder_.path());
    ASSERT_TRUE(log) << log.error().message;
    log_ = *std::move(log);
    log_->start(workers_, [this](const Status&) { promise(); });
    ASSERT_TRUE(log_->set_identity({.id = 1, .term = ++term_}));
    entries_.resize(log_->last_index());
    for (uint64_t i = log_->base().index + 1; i <= log_->last_index(); ++i)
      entries_[i - 1] = as_text(log_->entry(i)->data.view());
    promise();
  }

  void promise() {
    auto end = entries_.begin() + static_cast<ptrdiff_t>(log_->durable_index());
    promises_.push_back({disk_.events().size(), log_->identity().term, {entries_.begin(), end}});
  }

  void step() {
    bool dies = random_() % 6 == 0;
    if (dies) disk_.die_after(random_() % 5, random_());
    if (random_() % 5 == 0)
      entries_.resize(committed_ + random_() % (entries_.size() - committed_ + 1));
    for (uint64_t n = 1 + random_() % 4; n > 0; --n) {
      entries_.push_back(std::to_string(random_()) + std::string(random_() % 900, '.'));
      LogEntry entry{.term = term_, .data = Payload::copy_of(as_bytes(entries_.back()))};
      log_->append(entries_.size(), {&entry, 1});
      promise();
    }
    workers_.run_all();
    if (random_() % 3 == 0) log_->trim(committed_ = log_->durable_index(), random_() % 2);
    workers_.run_all();
    if (dies || random_() % 8 == 0) open();
  }

  static void recover(const std::string& folder, const Promise& promise) {
    auto opened = open_log(folder);
    ASSERT_TRUE(opened) << opened.error().message;
    const RaftLog& log = **opened;
    ASSERT_GE(log.identity().term, promise.term);
    ASSERT_GE(log.last_index(), promise.entries.size());
    for (uint64_t i = log.base().index + 1; i <= promise.entries.size(); ++i)
      ASSERT_EQ(as_text(log.entry(i)->data.view()), promise.entries[i - 1]) << "entry " << i;
  }

  std::mt19937_64 random_;
  Folder folder_;
  Disk disk_;
  QueuedWorkers workers_;
  std::unique_ptr<RaftLog> log_;
  std::vector<std::string> entries_;
  uint64_t term_ = 0, committed_ = 0;
  std::vector<Promise> promises_{1};
};

TEST(LogPower, KeepsTermAndDurableEntriesAtEveryCut) {
  size_t wanted = cuts_to_try(3000), laid = 0;
  for (uint64_t seed = first_seed(); laid < wanted && !HasFatalFailure(); ++seed) {
    SCOPED_TRACE("KUBUS_POWER_SEED=" + std::to_string(seed));
    laid += LogRecording(seed).check(outcomes_to_try(4));
  }
  std::printf("%zu disks laid and recovered\n", laid);
}

}  // namespace
}  // namespace kubus::store::power
