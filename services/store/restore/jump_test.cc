// Tests a store that was restored: its revisions jump, followers from before list again, and the
// history can be read, saved, checked and compacted on both sides.
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

#include "bus/jumps.h"
#include "bus/kit/feed.h"
#include "bus/kit/informer.h"
#include "bus/kit/requests.h"
#include "services/common/kinds/backups/restores.h"
#include "services/history/records/fetch/fetch.h"
#include "services/store/check/tables.h"
#include "services/store/replay/testing/archived.h"
#include "services/store/restore/load.h"
#include "services/store/restore/rules.h"
#include "services/store/restore/testing/busy_world.h"
#include "services/store/state/jumps.h"

namespace kubus::store {
namespace {

class JumpTest : public ::testing::Test {
 protected:
  explicit JumpTest(StoreOptions options = {}) : busy(std::move(options)) {}
  ~JumpTest() override {
    for (const std::string& file : files) std::filesystem::remove(file);
  }

  View view() { return w.store().state().committed(); }
  uint64_t revision() { return view().revision().value(); }

  std::string backup(uint64_t from = 0) {
    std::string file = ::testing::TempDir() + "kubus-jump-" + std::to_string(::getpid()) + "-" +
                       std::to_string(files.size());
    archive::FetchOptions options;
    options.from = Revision(from);
    options.with_secrets = true;
    options.create = [&](const auto& header) { return archive::FileWriter::create(file, header); };
    std::optional<Result<archive::Fetched>> done;
    archive::Fetch fetch(w.host("backup").ports(), w.client("admin"), std::move(options),
                         [&](auto result) { done.emplace(std::move(result)); });
    EXPECT_TRUE(w.world.run_until([&] { return done.has_value(); }));
    EXPECT_TRUE(done && *done) << (done && !*done ? done->error().message : "");
    return files.emplace_back(file);
  }

  // Returns the first new revision.
  uint64_t restore(const std::string& file, uint64_t to = 0) {
    start_restored(file, to);
    w.world.run_for(std::chrono::milliseconds(50));
    return view().last_jump().value() + 1;
  }
  void start_restored(const std::string& file, uint64_t to = 0) {
    w.crash();
    w.world.run_for(std::chrono::seconds(2));
    auto tables = std::make_shared<MemoryTables>();
    auto loaded = load_archive(file, open_memory(tables).get(),
                               {.to_revision = to,
                                .indexed_of = indexed_of,
                                .jump_at_ns = w.host("store").ports().clock.wall_ns()});
    EXPECT_TRUE(loaded) << (loaded ? "" : loaded.error().message);
    w.tables().set_roots(tables->roots());
    w.log().release(Revision(UINT64_MAX));
    w.start();
  }

  uint64_t create(const std::string& name) {
    testing::Got got =
        w.create("configmaps", "default", R"({"metadata":{"name":")" + name + "\"}}");
    EXPECT_TRUE(got) << got.message();
    return got.revision();
  }
  testing::Got events_after(uint64_t after, bool history, const bus::LaneId& lane = maps()) {
    wire::RequestT request = kit::events_after_request(lane, Revision(after));
    request.operations[0]->forward = history;
    return w.call(std::move(request));
  }
  void expect_consistent() {
    auto checked = check_tables(*open_memory(w.copy_of_tables())->snapshot().value(),
                                {.indexed_of = indexed_of});
    EXPECT_TRUE(checked) << checked.error().message;
    EXPECT_TRUE(w.store().state().verify());
  }
  static bus::LaneId maps() { return {"", "configmaps", "", "", ""}; }

  testing::BusyWorld busy;
  testing::StoreWorld& w = busy.store;
  std::vector<std::string> files;
};

TEST(JumpTargetTest, ComesFromTheClockAndFitsADouble) {
  constexpr int64_t kNow = 1'800'000'000'000'000'000, kSecond = 1'000'000'000;
  uint64_t first = bus::jump_target(50, kNow);
  EXPECT_GT(bus::jump_target(50, kNow + kSecond), first + 900'000);
  for (uint64_t last : {uint64_t{0}, uint64_t{50}, first + 7}) {
    for (int64_t now : {int64_t{-1}, int64_t{0}, 90 * kSecond, kNow, INT64_MAX}) {
      EXPECT_TRUE(bus::is_jump(last, bus::jump_target(last, now))) << last << " " << now;
      EXPECT_LT(bus::jump_target(last, now), uint64_t{1} << 53);
    }
  }
  EXPECT_NE(bus::jump_target(first, kSecond), bus::jump_target(first, 2 * kSecond));
}

TEST_F(JumpTest, NoRevisionIsUsedTwice) {
  busy.write_history(4);
  uint64_t saved = revision();
  std::string file = backup();
  for (int round = 0; round < 2; ++round) {
    uint64_t lost = create("lost");
    uint64_t first = restore(file);
    EXPECT_EQ(revision(), first + 1) << "its Event and its record come before anybody writes";
    EXPECT_GT(first, lost);
    EXPECT_EQ(create("new"), first + 2);
    for (uint64_t after : {saved - 1, saved, lost})
      EXPECT_EQ(events_after(after, false).code(), Code::kExpired) << after;
    EXPECT_EQ(events_after(first - 1, false).outcome.events.size(), 1u);
    EXPECT_EQ(events_after(UINT64_MAX, false).outcome.oldest, first - 1);
    w.restart();
    EXPECT_EQ(create("restarted"), first + 3) << "it jumps once";
    EXPECT_EQ(events_after(lost, false).code(), Code::kExpired);
    expect_consistent();
  }
}

TEST_F(JumpTest, TheFirstReadShowsThatTheClusterWasRestored) {
  std::string file = backup();
  for (int round = 0; round < 20; ++round) {
    start_restored(file);
    testing::Got system = w.get("namespaces", "", "kube-system");
    ASSERT_TRUE(system) << system.message();
    boost::json::value marks = system.at("metadata.annotations");
    ASSERT_TRUE(marks.is_object() && marks.as_object().contains(backups::kRestoredAt)) << round;
  }
}

TEST_F(JumpTest, ConnectedFollowersListAgain) {
  std::string file = backup();
  kit::Informer informer(w.host("follower").ports(), w.client("admin"),
                         {.kind = &testing::kind("configmaps"), .ns = "default"});
  informer.start();
  create("lost");
  ASSERT_TRUE(w.world.run_until([&] { return bool(informer.find("default", "lost")); }));
  restore(file);
  create("new");
  w.world.run_for(std::chrono::seconds(3));
  EXPECT_FALSE(informer.find("default", "lost"));
  EXPECT_TRUE(informer.find("default", "new"));
}

TEST_F(JumpTest, FollowersCanStartAtAHeadOrAtTheVersionOfAnObject) {
  uint64_t version = create("kept");
  restore(backup());
  EXPECT_TRUE(events_after(events_after(UINT64_MAX, false).outcome.head, false));
  bus::LaneId object{"", "configmaps", "default", "kept", ""};
  EXPECT_TRUE(events_after(version, false, object));
  EXPECT_EQ(events_after(version + 1, false, object).code(), Code::kExpired);
}

TEST_F(JumpTest, TheHistoryHasBothSides) {
  uint64_t before = create("before");
  int64_t then = view().time_ns();
  std::string file = backup();
  uint64_t lost = create("lost");
  uint64_t first = restore(file);
  w.world.run_for(std::chrono::seconds(1));
  uint64_t after = create("after");
  for (bool applied : {false, true}) {
    if (applied) {
      busy.flush();
      w.restart();
    }
    EXPECT_EQ(events_after(before - 1, true).outcome.events.size(), 2u);
    EXPECT_EQ(events_after(before - 1, true, {}).outcome.events.size(), 4u);
    EXPECT_EQ(events_after(UINT64_MAX, true).outcome.oldest, 0u);
    EXPECT_EQ(view().revision_at(then + 1'000'000)->value(), before);
    EXPECT_EQ(view().revision_at(view().time_ns())->value(), after);
    const auto& kind = testing::kind("configmaps");
    for (uint64_t at : {before, first - 1, first})
      EXPECT_EQ(view().find_at(kind, "default", "before", Revision(at))->revision.value(), before);
    EXPECT_EQ(view().find_at(kind, "default", "lost", Revision(lost)).error().code, Code::kExpired);
  }
}

TEST_F(JumpTest, ARestoredClusterCanBeSavedAndRestored) {
  busy.write_history(6);
  uint64_t saved = revision(), first = restore(backup());
  for (int i = 7; i < 14; ++i) busy.write_round(i);
  uint64_t last = revision();
  std::string file = backup(), later = backup(first - 5);
  EXPECT_GT(restore(file), last);
  EXPECT_EQ(view().changes_between({}, view().revision()), saved + (last - first + 1) + 2);
  expect_consistent();
  for (uint64_t to : {saved, first}) {
    Revision base(restore(file, to) - 1);
    EXPECT_EQ(view().last_change_at(base).value(), to);
    expect_consistent();
  }
  restore(later);
  EXPECT_EQ(view().compacted().value(), first - 1);
  expect_consistent();
  auto undone = load_archive(file, open_memory(std::make_shared<MemoryTables>()).get(),
                             {.to_revision = saved + 1});
  ASSERT_FALSE(undone);
  EXPECT_EQ(undone.error().code, Code::kBadRequest);
}

// A recovered member applies its log after the request, and the log may hold an earlier jump.
TEST_F(JumpTest, AnEarlierJumpInTheJournalDoesNotCancelARequest) {
  uint64_t first = restore(backup());
  w.crash();
  auto tables = std::make_shared<MemoryTables>();
  tables->set_roots(w.tables().roots());
  ASSERT_FALSE(w.log().records().empty());
  ASSERT_TRUE(request_jump(*open_memory(tables), 1));
  w.tables().set_roots(tables->roots());
  w.start();
  EXPECT_GT(create("new"), first + bus::kMinJump);
  expect_consistent();
}

class JumpRetentionTest : public JumpTest {
 protected:
  static constexpr uint64_t kKept = 400;
  static StoreOptions options() {
    StoreOptions o;
    o.state.keep_revisions = o.state.keep_revisions_max = kKept;
    o.state.keep_kinds[testing::kind("configmaps").number] = std::chrono::seconds(2);
    return o;
  }
  JumpRetentionTest() : JumpTest(options()) {}
};

TEST_F(JumpRetentionTest, CountsRecordsAndPrunesAcrossTheJump) {
  busy.write_history(2);
  uint64_t first = restore(backup());
  busy.write_versions(1000, 270);
  w.world.run_for(std::chrono::seconds(70));
  EXPECT_EQ(view().compacted(), Revision());
  EXPECT_GT(w.store().state().stats().pruned, 200u);
  for (int round = 0; view().compacted().value() < first + 20; ++round) {
    ASSERT_LT(round, 30);
    busy.write_versions(2000 + 20 * round, 20);
    w.world.run_for(std::chrono::seconds(2));
    EXPECT_EQ(view().changes_between(view().compacted(), view().revision()),
              std::min(kKept, view().changes_between({}, view().revision())));
    expect_consistent();
  }
}

TEST_F(JumpRetentionTest, ObjectsWithPrunedValuesAreDeletedAfterTheJump) {
  busy.write_history(2);
  uint64_t early = revision();
  busy.write_versions(1000, 270);
  w.world.run_for(std::chrono::seconds(70));
  uint64_t first = restore(backup(), early);
  EXPECT_EQ(view().last_change_at(Revision(first - 1)).value(), early);
  EXPECT_FALSE(w.get("configmaps", "default", "m"));
  EXPECT_EQ(create("new"), first + 1);
  expect_consistent();
}

}  // namespace
}  // namespace kubus::store
