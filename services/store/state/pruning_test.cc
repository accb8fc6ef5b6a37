// Tests values that are kept for a shorter time than the history: reads afterwards, and the effects
// of crashes, compaction and purges in between.
#include "services/store/state/pruning.h"

#include "bus/pruned.h"
#include "services/common/host/secrets/seal.h"
#include "services/history/records/file/tracker.h"
#include "services/store/state/encoding.h"
#include "services/store/state/state_fixture.h"

namespace kubus::store::testing {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

class PruningTest : public StateTest {
 protected:
  void SetUp() override {
    options_.keep_kinds = {{maps_.number, hours(1)}, {secrets_.number, hours(1)}};
    StateTest::SetUp();
  }
  static std::string body(uint64_t version) {
    std::string text;
    for (int i = 0; i < 200; ++i) text += std::to_string(i * 7919 % 1000) + " ";
    return text + "version " + std::to_string(version);
  }
  // Writes the next `n` revisions, all of "web".
  void write(uint64_t n) {
    for (uint64_t i = 0; i < n; ++i) {
      uint64_t r = state_->latest().revision().value() + 1;
      commit({r == 1 ? add("web", body(r)) : modify("web", body(r))});
    }
    apply();
  }
  // Advances the time and runs all steps that are due.
  void age(bus::Duration time) {
    world_->clock.advance(time);
    for (int i = 0; i < 6; ++i) {
      apply();
      world_->clock.advance(seconds(30));
    }
    apply();
  }
  bool gone(uint64_t revision, const std::string& name = "web") {
    auto found = state_->committed().find_at(maps_, "default", name, Revision(revision));
    return !found && found.error().code == Code::kExpired;
  }
  const wire::Event& event(uint64_t revision) {
    held_ = state_->committed().event(Revision(revision));
    return event_of(held_);
  }
  void expect_sound() {
    Status s = state_->verify();
    EXPECT_TRUE(s.ok()) << s.error().message;
  }
  size_t records() {
    auto snapshot = open_memory(tables_)->snapshot().value();
    auto at = snapshot->cursor(Keyspace::kJournal);
    size_t n = 0;
    for (at->lower_bound({}); at->valid(); at->next()) ++n;
    return n;
  }

  Payload held_;
};

TEST_F(PruningTest, PrunesAGroupOnceTheNextOneIsOldEnough) {
  write(300);
  age(minutes(50));
  EXPECT_EQ(state_->stats().pruned, 0u);
  age(minutes(20));
  EXPECT_EQ(state_->stats().pruned, 256u);
  for (uint64_t r : {1, 2, 100, 256}) EXPECT_TRUE(gone(r)) << r;
  for (uint64_t r = 257; r <= 300; ++r) ASSERT_EQ(at(r, "web"), body(r));
  EXPECT_EQ(now("web"), body(300));
  EXPECT_NE(at(7, "web").find(
                "the values of configmaps at revision 7 are no longer kept: they are kept for "
                "1h"),
            std::string::npos)
      << at(7, "web");
  expect_sound();
  write(10);
  age(hours(5));
  EXPECT_EQ(state_->stats().pruned, 256u);
  expect_sound();
}

TEST_F(PruningTest, AChangeFromAClockThatWasBehindAgesNoEarlierOnes) {
  write(300);
  int64_t right = world_->clock.wall_ns();
  world_->clock.set_wall(right - bus::Duration(hours(48)).count());
  write(1);
  world_->clock.set_wall(right);
  age(minutes(5));
  EXPECT_EQ(state_->stats().pruned, 0u);
  age(hours(1));
  EXPECT_EQ(state_->stats().pruned, 256u);
}

TEST_F(PruningTest, ChangesFromAClockThatWasAheadAgeWithTheNextOne) {
  int64_t right = world_->clock.wall_ns();
  world_->clock.set_wall(right + bus::Duration(hours(48)).count());
  write(300);
  world_->clock.set_wall(right);
  write(1);
  age(minutes(50));
  EXPECT_EQ(state_->stats().pruned, 0u);
  write(10);
  age(minutes(20));
  EXPECT_EQ(state_->stats().pruned, 256u);
}

TEST_F(PruningTest, KeepsWhoChangedWhatWhenAndWhy) {
  commit({add("cause", "x")});
  Transaction t = state_->begin();
  std::vector<std::string> paths = {"data.k"};
  Edit edit = modify("cause", "y");
  edit.node = "n1";
  Change change = edit.change();
  change.changed = paths;
  t.add(change, Origin{"tester", "ann", "request-1", {1}, 1, "10.0.0.1"});
  state_->commit(std::move(t), [](Result<Committed>) {});
  commit({remove("cause")});
  apply();
  int64_t time = event(2).time();
  age(hours(2));
  const wire::Event& e = event(2);
  EXPECT_TRUE(bus::is_pruned(e));
  EXPECT_EQ(e.type(), wire::EventType::Modified);
  EXPECT_EQ(e.time(), time);
  EXPECT_EQ(e.actor()->str(), "tester");
  EXPECT_EQ(e.user()->str(), "ann");
  EXPECT_EQ(e.source()->str(), "10.0.0.1");
  EXPECT_EQ(e.cause()->revisions()->Get(0), 1u);
  EXPECT_EQ(e.changed()->Get(0)->str(), "data.k");
  EXPECT_EQ(e.name()->str(), "cause");
  EXPECT_EQ(e.node()->str(), "n1");
  EXPECT_EQ(e.previous_object(), 1u);
  EXPECT_EQ(e.request_id(), nullptr);
  EXPECT_EQ(e.uid(), nullptr);
  EXPECT_EQ(state_->committed().effects(Revision(1), 9).size(), 1u);
}

TEST_F(PruningTest, PrunesADeletedObjectButNotItsSuccessor) {
  write(5);
  commit({remove("web")});
  commit(
      {add("web", "again"), add("other", "1"), {ChangeType::kAdded, &pods_, "default", "p", "1"}});
  commit({{ChangeType::kDeleted, &pods_, "default", "p", "1"}});
  apply();
  age(hours(2));
  EXPECT_EQ(state_->stats().pruned, 6u);
  EXPECT_TRUE(gone(5));
  EXPECT_EQ(at(6, "web"), "-");
  EXPECT_EQ(at(7, "web"), "again");
  auto pod = state_->committed().find_at(pods_, "default", "p", Revision(9));
  ASSERT_TRUE(pod);
  EXPECT_EQ(text(*pod), "1");  // its kind has no limit
  ListPage page;
  EXPECT_EQ(state_->committed().list({.kind = &maps_, .revision = Revision(5)}, &page).error().code,
            Code::kExpired);
  ASSERT_TRUE(state_->committed().list({.kind = &maps_, .revision = Revision(8)}, &page));
  EXPECT_EQ(page.items.size(), 2u);
  // Followers get all events; those with pruned values are marked.
  for (const Lane& lane : {Lane{}, Lane{&maps_, "", "", ""}, Lane{&maps_, "default", "web", ""}}) {
    auto events = state_->committed().events_after(lane, Revision(0));
    ASSERT_TRUE(events);
    ASSERT_GE(events->events.size(), 7u);
    for (size_t i = 0; i < 7; ++i)
      EXPECT_EQ(bus::is_pruned(event_of(events->events[i])), i < 6) << i;
  }
  EXPECT_EQ(state_->committed().history(maps_, "default", "web", Revision(), 100).events.size(),
            7u);
  expect_sound();
}

TEST_F(PruningTest, SurvivesCrashes) {
  constexpr int kObjects = 40, kVersions = 60;
  for (int v = 0; v < kVersions; ++v) {
    std::vector<Edit> edits;
    for (int i = 0; i < kObjects; ++i) {
      std::string name = "m" + std::to_string(i);
      edits.push_back(v == 0 ? add(name, body(0)) : modify(name, body(static_cast<uint64_t>(v))));
    }
    commit(edits);
  }
  std::vector<Edit> last;
  for (int i = 0; i < kObjects; ++i) last.push_back(remove("m" + std::to_string(i)));
  commit(last);
  apply();
  world_->clock.advance(hours(2));
  uint64_t pruned = 0;
  for (int i = 0; i < 30; ++i) {
    world_->clock.advance(seconds(1));
    world_->workers.step("apply", i % 3 != 0);  // the tables are written, but it is not reported
    pruned += state_->stats().pruned;
    if (i % 2 == 0) reopen();
    expect_sound();
    for (int m = 0; m < kObjects; m += 7) {
      std::string name = "m" + std::to_string(m);
      for (uint64_t v : {0, 17, kVersions - 1}) {
        uint64_t revision = v * kObjects + static_cast<uint64_t>(m) + 1;
        ASSERT_TRUE(gone(revision, name) || at(revision, name) == body(v)) << at(revision, name);
      }
    }
  }
  EXPECT_GT(pruned, 0u);
  EXPECT_TRUE(gone(1, "m0"));
  EXPECT_TRUE(gone(kObjects * kVersions, "m" + std::to_string(kObjects - 1)));
}

TEST_F(PruningTest, WorksWithCompaction) {
  for (uint64_t horizon : {0, 3, 38, 100, 256, 257, 290}) {
    tables_ = std::make_shared<MemoryTables>();
    log_ = std::make_shared<MemoryLog>();
    reopen();
    write(300);
    state_->compact_to(Revision(horizon));
    apply();
    size_t before = records();
    age(hours(2));
    expect_sound();
    EXPECT_LE(records(), before);
    EXPECT_EQ(gone(std::max<uint64_t>(horizon, 1)), horizon <= 256) << horizon;
    EXPECT_EQ(at(300, "web"), body(300));
    for (uint64_t next : {horizon + 1, horizon + 9, uint64_t{299}}) {
      state_->compact_to(Revision(std::min<uint64_t>(next, 299)));
      apply();
      expect_sound();
    }
    EXPECT_LE(records(), archive::kMaxSteps + 2);  // the last states and their bases
    commit({remove("web")});
    apply();
    state_->compact_to(Revision(301));
    apply();
    EXPECT_EQ(records(), 0u);
  }
}

TEST_F(PruningTest, PrunesBodiesOfSecretsButKeepsCommitments) {
  secrets::KeyBytes bytes;
  bytes.fill(1);
  secrets::KeyRing ring;
  ring.add_newest(secrets::key_of(bytes, ""));
  options_.read_keys = [&ring]() -> Result<secrets::KeyRing> { return ring; };
  reopen();
  auto secret = [&](ChangeType type, const char* body) {
    return Edit{type, &secrets_, "default", "s", body};
  };
  commit({secret(ChangeType::kAdded, "one")});
  commit({secret(ChangeType::kModified, "two")});
  commit({secret(ChangeType::kDeleted, "two")});
  commit({secret(ChangeType::kAdded, "three")});
  apply();
  age(hours(2));
  EXPECT_EQ(state_->stats().pruned, 3u);
  for (uint64_t r : {1, 2}) {
    auto then = state_->committed().find_at(secrets_, "default", "s", Revision(r));
    EXPECT_EQ(then.error().code, Code::kExpired);
    std::string key = revision_key(Revision(r));
    auto snapshot = open_memory(tables_)->snapshot().value();
    auto body = secrets::open(ring, {"test", r}, *snapshot->get(Keyspace::kSecrets, as_bytes(key)));
    ASSERT_TRUE(body);
    EXPECT_TRUE(body->empty());
  }
  expect_sound();
  reopen();
  EXPECT_EQ(text(state_->committed().find(secrets_, "default", "s")), "three");
  expect_sound();
}

TEST_F(PruningTest, ArchivesCanBeReadMeanwhile) {
  write(40);
  commit({remove("web")});
  write(0);
  for (uint64_t first : {1, 7, 16, 23}) {
    View v = state_->committed();
    archive::ChainTracker chain(Revision(), Chain{});
    auto take = [&](Revision after, Revision to) {
      ArchivePage page = v.archive(after, to, true, 1 << 20);
      archive::Entries entries(page.entries);
      while (auto entry = entries.next()) ASSERT_TRUE(chain.add(*entry)) << entry->revision;
    };
    take(Revision(), Revision(first));
    if (first == 16) age(hours(2));
    v = state_->committed();
    take(Revision(first), v.revision());
    EXPECT_EQ(chain.chain(), v.chain_at_end());
  }
  EXPECT_TRUE(gone(5));
}

TEST_F(PruningTest, WaitsWhileHistoryIsRead) {
  write(5);
  commit({remove("web")});
  apply();
  world_->clock.set_wall(world_->clock.wall_ns() + bus::Duration(hours(2)).count());
  state_->defer_compaction();
  for (int i = 0; i < 3; ++i) apply();
  EXPECT_EQ(at(5, "web"), body(5));
  age(minutes(1));
  EXPECT_TRUE(gone(5));
}

}  // namespace
}  // namespace kubus::store::testing
