// Tests old changes on a real store: what outlives compaction, who reads it, and what removes it.
#include "services/store/state/old_changes.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <unistd.h>

#include <filesystem>
#include <thread>

#include "bus/old_changes.h"
#include "services/history/inquiry/long_reach.h"
#include "services/history/inquiry/object_history.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"
#include "services/history/records/delta.h"
#include "services/history/records/fetch/fetch.h"
#include "services/history/undo/undo.h"
#include "services/store/check/tables.h"
#include "services/store/reads/old_outline.h"
#include "services/store/restore/load.h"
#include "services/store/restore/rules.h"
#include "services/store/state/compactor.h"
#include "tests/components/explanation/user_source.h"

namespace kubus::store::testing {
namespace {

using namespace std::chrono_literals;
using Numbers = std::vector<uint64_t>;
using wire::Verb;

constexpr const char *kRobot = "system:serviceaccount:default:ci", *kSystem = "system:tuner";
constexpr const char* kAll = R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})";

struct Old : ::testing::Test {
  Old() {
    for (const char* user : {"ann", kRobot, kSystem}) w.grant(user, "", user, kAll);
    compact();
    options.keep_changes = std::chrono::days(90);
    w.restart();
  }
  void TearDown() override {
    auto tables = open_memory(w.copy_of_tables())->snapshot().value();
    auto checked = check_tables(*tables, {.indexed_of = indexed_of});
    EXPECT_TRUE(checked) << checked.error().message;
  }

  State& state() { return w.store().state(); }
  void compact() {
    Revision head = state().committed().revision();
    state().compact_to(head);
    ASSERT_TRUE(w.world.run_until([&] { return state().committed().compacted() >= head; }));
    w.world.run_for(2s);
  }
  uint64_t write(const char* user, const char* resource, const char* name, const std::string& body,
                 const char* ns = "default") {
    std::string text = fmt::format(R"({{"metadata":{{"name":"{}"}},{}}})", name, body);
    wire::RequestT r = w.request(Verb::Patch, resource, ns, name);
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(text.begin(), text.end());
    Got got = w.as(user, std::move(r));
    if (got.code() == Code::kNotFound) got = w.create_as(user, resource, ns, text);
    EXPECT_TRUE(got) << got.message();
    return got.revision();
  }
  uint64_t set(const char* user, const char* key, const std::string& value,
               const char* ns = "default") {
    return write(user, "configmaps", "db", fmt::format(R"("data":{{"{}":"{}"}})", key, value), ns);
  }
  uint64_t renew() {
    ++renewals;
    return write(kSystem, "leases", "l",
                 fmt::format(R"("spec":{{"renewTime":"2026-01-01T00:00:00.{:06}Z"}})", renewals));
  }
  std::string noise() {
    std::string out;
    while (out.size() < 10'000) out += fmt::format("{:x}", w.world.random().next());
    return out;
  }
  Numbers kept() { return state().old_changes().after(0, SIZE_MAX); }
  bool holds(std::string_view text) {
    return std::ranges::any_of(kept(), [&](uint64_t revision) {
      OldChange c = *state().old_changes().at(revision);
      return as_text(c.event.view()).find(text) != text.npos ||
             as_text(c.before.view()).find(text) != text.npos;
    });
  }
  // Returns in how many of four ways the user can read a change of the ConfigMap.
  int ways_to_read(const char* user, uint64_t revision, const char* ns) {
    explanation::UserSource source(w, user);
    inquiry::LongReach all(source);
    auto has = [&](const Result<inquiry::Events>& events) {
      return events &&
             std::ranges::count(*events, Revision(revision), &kit::EventView::revision) > 0;
    };
    auto page = all.call(kit::events_after_request({"", "", ns, "", ""}, Revision(revision - 1)));
    const auto* events = page ? page->outcome().events() : nullptr;
    bool listed =
        events != nullptr && events->size() > 0 &&
        flatbuffers::GetRoot<wire::Event>(events->Get(0)->bytes()->data())->revision() == revision;
    return listed + has(inquiry::versions_of(source, {db.kind, ns, "db"}, {})) +
           has(inquiry::trace(source, {revision}, {})) +
           inquiry::read_objects(all, {db.kind, ns, {"db"}}, "", "", Revision(revision)).ok();
  }
  uint64_t purge(wire::RequestT request) {
    Got got = w.call(std::move(request));
    EXPECT_TRUE(got) << got.message();
    EXPECT_TRUE(w.world.run_until([&] { return state().purge_progress().done; }));
    EXPECT_FALSE(state().purge_progress().failure);
    return state().purge_progress().changed;
  }
  void save_and_restore(archive::FetchOptions fetch) {
    std::string file = fmt::format("{}kubus-old-{}", ::testing::TempDir(), ::getpid());
    fetch.create = [&](const auto& header) { return archive::FileWriter::create(file, header); };
    std::optional<Result<archive::Fetched>> done;
    archive::Fetch running(w.host("backup").ports(), w.client("admin"), std::move(fetch),
                           [&](auto result) { done.emplace(std::move(result)); });
    ASSERT_TRUE(w.world.run_until([&] { return done.has_value(); }));
    ASSERT_TRUE(*done) << done->error().message;
    auto tables = std::make_shared<MemoryTables>();
    auto loaded = load_archive(file, open_memory(tables).get(), {.indexed_of = indexed_of});
    std::filesystem::remove(file);
    ASSERT_TRUE(loaded) << loaded.error().message;
    w.crash();
    w.tables().set_roots(tables->roots());
    w.log().release(Revision(UINT64_MAX));
    w.start();
  }
  uint64_t purge_shop(bool dry_run = false) {
    wire::RequestT r = w.request(Verb::Purge, "namespaces", "", "shop");
    r.operations[0]->force = true;
    r.dry_run = dry_run;
    return purge(std::move(r));
  }
  void create_shop() {
    ASSERT_TRUE(w.create("namespaces", "", R"({"metadata":{"name":"shop"}})"));
    w.grant("bob", "shop", "bob", kAll);
  }

  ApiWorld w;
  StateOptions& options = w.options().state;
  explanation::UserSource ann{w, "ann"};
  ObjectKey db{&kind("configmaps"), "default", "db"};
  int renewals = 0;
};

TEST_F(Old, only_decisions_and_problems_are_kept_and_no_value_of_a_secret) {
  Numbers expected{set("ann", "a", "1"),
                   set(kRobot, "a", "2"),
                   write("ann", "secrets", "s", R"("stringData":{"p":"correct-horse"})"),
                   write("ann", "secrets", "s", R"("stringData":{"p":"battery-staple"})"),
                   w.create_pod("p").revision(),
                   write(kSystem, "problems", "x", R"("spec":{"reason":"Crashing"})"),
                   w.remove("problems", "default", "x", "controllers").revision()};
  set(kSystem, "a", "3");
  renew();
  ASSERT_TRUE(w.patch("pods", "default", "p", R"({"status":{"message":"m"}})", "status"));
  compact();
  w.restart();
  EXPECT_EQ(kept(), expected);
  EXPECT_FALSE(holds("correct-horse") || holds("battery-staple"));
  auto plan = undo::plan_undo(ann, expected[3]);
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_FALSE(undo::has_steps(*plan));
}

TEST_F(Old, history_blame_and_undo_reach_them_and_blame_nobody_for_what_was_not_kept) {
  uint64_t first = set("ann", "a", "1"), other = set(kSystem, "b", "1"),
           second = set(kRobot, "a", "2");
  w.world.run_for(1s);
  uint64_t third = set("ann", "c", "1");
  compact();
  EXPECT_EQ(w.call(w.request(Verb::History, "configmaps", "default", "db")).outcome.events.size(),
            1u);
  Numbers paged;
  for (std::string token; paged.empty() || !token.empty();) {
    wire::RequestT r = w.request(Verb::History, "configmaps", "default", "db");
    r.operations[0]->force = true;
    r.operations[0]->limit = 1;
    r.operations[0]->continue_token = token;
    Got got = w.call(std::move(r));
    ASSERT_EQ(got.outcome.events.size(), 1u);
    paged.push_back(
        flatbuffers::GetRoot<wire::Event>(got.outcome.events[0]->bytes.data())->revision());
    token = got.outcome.continue_token;
  }
  EXPECT_EQ(paged, (Numbers{third, second, other, first}));
  inquiry::Notes notes;
  auto author = [&](const char* field) {
    return inquiry::author_name(inquiry::origins_of(ann, db, {}, field, &notes).value()[0].event);
  };
  EXPECT_EQ(author("data.a"), "serviceaccount:default:ci");
  EXPECT_EQ(author("data.b"), bus::kUnknownActor);
  inquiry::LongReach all(ann);
  inquiry::Point then{.time_ns = inquiry::time_of(all, Revision(second)).value()};
  EXPECT_EQ(inquiry::revision_of(all, then).value(), Revision(second));
  EXPECT_FALSE(inquiry::revision_of(ann, then));
  EXPECT_FALSE(undo::plan_undo(ann, other));
  auto plan = undo::plan_undo(ann, second);
  ASSERT_TRUE(plan) << plan.error().message;
  ASSERT_TRUE(undo::execute_undo(ann, &*plan));
  EXPECT_EQ(w.get("configmaps", "default", "db").at("data"), parse(R"({"a":"1","b":"1","c":"1"})"));
  set(kSystem, "d", "1");
  set(kSystem, "e", "1");
  compact();
  EXPECT_EQ(author("data.d"), bus::kUnknownActor);
  EXPECT_EQ(author("data.e"), kSystem);
}

TEST_F(Old, a_deletion_can_be_undone) {
  set("ann", "a", "1");
  uint64_t deletion = w.remove("configmaps", "default", "db").revision();
  renew();
  compact();
  auto plan = undo::plan_undo(ann, deletion);
  ASSERT_TRUE(plan) << plan.error().message;
  ASSERT_TRUE(undo::execute_undo(ann, &*plan));
  EXPECT_EQ(w.get("configmaps", "default", "db").text("data.a"), "1");
}

TEST_F(Old, they_belong_to_the_uid_of_their_namespace_also_after_a_restore) {
  create_shop();
  uint64_t early = set("bob", "a", "1", "shop");
  ASSERT_TRUE(w.remove("configmaps", "shop", "db"));
  ASSERT_TRUE(w.patch("namespaces", "", "shop", R"({"metadata":{"labels":{"a":"b"}}})"));
  compact();
  save_and_restore({.with_secrets = true});
  EXPECT_EQ(ways_to_read("bob", early, "shop"), 4);
  EXPECT_EQ(ways_to_read("eve", early, "shop"), 0);
  uint64_t late = set("bob", "a", "2", "shop");  // is compacted after the namespace was replaced
  for (const char* resource : {"configmaps", "roles", "rolebindings", "serviceaccounts"})
    ASSERT_TRUE(w.call(w.request(Verb::DeleteCollection, resource, "shop", "")));
  ASSERT_TRUE(w.remove("namespaces", "", "shop"));
  Got ns = w.get("namespaces", "", "shop");
  ns.object.as_object().erase("spec");
  ASSERT_TRUE(w.update("namespaces", ns.object, "finalize"));
  create_shop();
  compact();
  for (uint64_t revision : {early, late}) {
    EXPECT_EQ(ways_to_read("bob", revision, "shop"), 0);
    EXPECT_EQ(ways_to_read("ann", revision, "shop"), 4);
  }
}

TEST_F(Old, a_purge_removes_a_value_from_changes_former_versions_and_bases) {
  for (bool deleted : {false, true}) {
    set("ann", "password", "correct-horse");
    set(kSystem, "n", noise());
    set("ann", "password", "another-one");
    ASSERT_TRUE(!deleted || w.remove("configmaps", "default", "db"));
    compact();
    ASSERT_TRUE(holds("correct-horse"));
    wire::RequestT r = w.request(Verb::Purge, "configmaps", "default", "db");
    r.operations[0]->paths = {"data.password"};
    EXPECT_GE(purge(std::move(r)), 2u);
    EXPECT_FALSE(holds("correct-horse") || w.tables_hold("correct-horse"));
    TearDown();
  }
}

TEST_F(Old, a_purge_of_a_namespace_also_covers_changes_that_are_not_old_yet) {
  create_shop();
  uint64_t elsewhere = set("ann", "a", "1");
  compact();
  set("bob", "a", "1", "shop");
  size_t count = kept().size() - 1;
  for (bool dry_run : {true, false}) EXPECT_EQ(purge_shop(dry_run), count);
  uint64_t later = set("bob", "a", "2", "shop");
  compact();
  EXPECT_EQ(kept(), (Numbers{elsewhere, later}));
}

TEST_F(Old, a_restore_keeps_the_purge_of_a_namespace) {
  create_shop();
  compact();
  for (bool from_start : {true, false}) {
    Revision first(set("bob", "a", noise(), "shop"));
    purge_shop();
    uint64_t later = set("bob", "a", "2", "shop");
    save_and_restore({.from = from_start ? Revision() : first, .with_secrets = true});
    compact();
    EXPECT_EQ(kept(), Numbers{later});
  }
}

TEST_F(Old, the_timeline_drops_a_namespace_that_another_leader_has_purged) {
  set("ann", "a", "1");
  create_shop();
  set("bob", "a", "1", "shop");
  compact();
  OldOutline outline(schema::builtin_registry());
  ASSERT_TRUE(outline.read(state().old_changes(), 100));
  set("bob", "a", "2", "shop");
  compact();
  EXPECT_FALSE(outline.is_outdated(state().old_changes()));
  purge_shop();
  EXPECT_TRUE(outline.is_outdated(state().old_changes()));
}

TEST_F(Old, none_give_way_to_a_disk_that_is_not_reported_as_full) {
  options.keep_least_bytes = state().stats().past_bytes + 200'000;
  w.restart();
  while (state().stats().old_bytes < options.keep_least_bytes + 100'000) {
    for (int i = 0; i < 10; ++i) set("ann", "a", noise());
    compact();
  }
  Numbers before = kept();
  StateStats stats = state().stats();
  state().set_members_room(
      [=] { return stats.past_bytes + stats.old_bytes + Compactor::kFreeBytes + 20'000; });
  renew();
  compact();
  ASSERT_FALSE(state().is_short_of_disk());
  EXPECT_EQ(kept(), before);
}

TEST_F(Old, programs_give_way_before_people_and_all_to_a_full_disk) {
  options.keep_changes_bytes = 100'000;
  options.keep_least_bytes = 30'000;
  w.restart();
  uint64_t person = set("ann", "a", noise()), last = 0;
  for (int i = 0; i < 30; ++i) last = set(kRobot, "a", noise());
  compact();
  EXPECT_NEAR(state().stats().old_bytes, 90'000, 10'000);
  EXPECT_EQ(kept().at(0), person);
  EXPECT_EQ(kept().back(), last);
  state().set_members_room([] { return 100 << 20; });
  renew();
  compact();
  EXPECT_LE(state().stats().old_bytes, 30'000u);
  EXPECT_EQ(kept().at(0), person);
}

TEST_F(Old, values_and_changes_expire_but_not_because_the_option_is_missing) {
  auto pass = [&](bus::Duration time) {
    w.restart();
    w.world.run_for(time);
    for (int i = 0; i < 2; ++i) renew(), compact();
  };
  options.keep_kinds[db.kind->number] = 1min;
  Numbers changes{set("ann", "a", "correct-horse"), set("ann", "a", "2")};
  pass(1s);
  EXPECT_TRUE(holds("correct-horse"));
  options.keep_changes.reset();
  pass(1min);
  EXPECT_FALSE(holds("correct-horse"));
  EXPECT_EQ(kept(), changes);
  options.keep_changes = 1min;
  uint64_t young = set("ann", "a", "3");
  pass(1s);
  EXPECT_EQ(kept(), Numbers{young});
  options.keep_changes = 0s;
  pass(1s);
  EXPECT_EQ(kept(), Numbers());
}

TEST_F(Old, nothing_new_is_stored_until_all_members_read_it) {
  for (bool upgraded : {false, true}) {
    state().set_members_read([=](uint32_t) { return upgraded; });
    set("ann", "a", noise());
    compact();
    EXPECT_EQ(state().format() == kOldChangesFormat, upgraded);
    EXPECT_EQ(kept().size(), upgraded ? 1u : 0u);
  }
}

TEST_F(Old, a_masked_export_has_no_old_values_of_that_kind) {
  Numbers changes{set("ann", "password", "correct-horse"), set("ann", "password", "2")};
  compact();
  save_and_restore({.paths = {"configmaps:data.password"}});
  EXPECT_EQ(kept(), changes);
  EXPECT_FALSE(holds("correct-horse"));
}

TEST_F(Old, the_check_finds_any_missing_row) {
  set("ann", "a", "1");
  uint64_t revision = set("ann", "a", "2");
  compact();
  std::vector<Rewritten> rows;
  state().old_changes().erase(revision, &rows);
  ASSERT_GE(rows.size(), 5u);
  for (const Rewritten& row : rows) {
    auto engine = open_memory(w.copy_of_tables());
    ASSERT_TRUE(engine->write(std::vector<Put>{{row.space, true, as_bytes(row.key)}}));
    EXPECT_FALSE(check_tables(*engine->snapshot().value(), {.indexed_of = indexed_of}));
  }
}

TEST_F(Old, renewals_do_not_count_against_either_limit_of_revisions) {
  for (bool by_age : {false, true}) {
    options.keep_revisions = 3;
    options.keep_revisions_max = by_age ? 10'000 : 3;
    options.keep_time = by_age ? 0h : 24h;
    w.restart();
    Numbers changes;
    for (int i = 0; i < 6; ++i) {
      changes.push_back(set("ann", "a", std::to_string(i)));
      for (int n = 0; n < (by_age ? 5 : 200); ++n) renew();
    }
    w.world.run_for(5s);
    EXPECT_EQ(state().committed().compacted().value(), changes[2]);
  }
}

TEST_F(Old, renewals_are_patches_except_for_clients_that_cannot_read_them) {
  renew();
  compact();
  for (int i = 0; i < 20; ++i) renew();
  w.world.run_for(StateOptions().lease_apply_delay + 2s);  // the tables have the patches
  for (bool force : {false, true}) {
    wire::RequestT r = w.request(Verb::Archive, "leases", "", "");
    r.operations[0]->group = r.operations[0]->resource = "";
    r.operations[0]->force = force;
    r.operations[0]->continue_token = std::to_string(state().committed().compacted().value());
    std::optional<kit::Answer> answer;
    w.client("admin").call(std::move(r), [&](Result<kit::Answer> a) { answer = a.value(); });
    ASSERT_TRUE(w.world.run_until([&] { return answer.has_value(); }));
    archive::Entries entries(
        {answer->outcome().archive()->data(), answer->outcome().archive()->size()});
    int patches = 0;
    while (auto entry = entries.next())
      patches += archive::is_patch(*archive::decode_record(entry->record)) ? 1 : 0;
    EXPECT_TRUE(force ? patches > 15 : patches == 0) << patches;
  }
  save_and_restore({.with_secrets = true});
}

// Otherwise the store grows whenever another of its workers gets its first large object.
TEST(OldChange, EncodingLeavesNoMemoryWithItsThread) {
  auto allocated_bytes = [] { return ::mallinfo2().uordblks + ::mallinfo2().hblkhd; };
  const OldChange change{.event = Payload(Buffer(1 << 20))};
  std::thread([&] {
    const size_t before = allocated_bytes();
    EXPECT_FALSE(change.encode().empty());
    EXPECT_LT(allocated_bytes(), before + (64 << 10));
  }).join();
}

}  // namespace
}  // namespace kubus::store::testing
