// Compares lists by label with lists that read all objects: first on a State with tiny limits, then
// through a store's requests.
#include "services/store/state/labels/label_index.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <random>

#include "services/store/state/state_fixture.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

namespace json = boost::json;
using selectors::LabelSelector;
using Names = std::vector<std::string>;

class Dice {
 public:
  explicit Dice(uint64_t seed) : engine_(seed) {}
  size_t below(size_t n) { return engine_() % n; }

  json::object labels() {
    json::object out;
    if (below(8) != 0) out["app"] = fmt::format("a{}", below(20));
    if (below(2) != 0) out["tier"] = below(3) == 0 ? "" : fmt::format("a{}", below(2));
    return out;
  }
  std::string selector() {
    static constexpr std::array kForms = {
        "app=a{}",         "app in (a{},a{},none)",   "app=a{},tier=a1",
        "tier=,app==a{}",  "app=a{},!tier",           "app in (a{},a{}),tier!=",
        "app=a{},app=a{}", "app notin (a{}),tier=a0", "other=a{}"};
    return fmt::format(fmt::runtime(kForms.at(below(kForms.size()))), below(20), below(20));
  }

 private:
  std::mt19937_64 engine_;
};

class LabelIndexTest : public StateTest {
 protected:
  void SetUp() override { restart(); }

  void restart() {
    index_.reset();
    reopen();
    index_ = std::make_unique<LabelIndex>(*state_, world_->workers, limits_);
  }

  // Creates or changes the object; without labels, deletes it if it exists.
  void write(const std::string& ns, const std::string& name,
             const std::optional<json::object>& labels, const char* resource = "configmaps") {
    Stored old = state_->latest().find(kind(resource), ns, name);
    if (!old && !labels) return;
    json::object metadata{
        {"name", name}, {"namespace", ns}, {"labels", labels.value_or(json::object())}};
    Buffer body = StoreWorld::encode(resource, {{"metadata", metadata}});
    Change change;
    change.type = !labels ? ChangeType::kDeleted : old ? ChangeType::kModified : ChangeType::kAdded;
    change.kind = &kind(resource);
    change.ns = ns;
    change.uid = change.name = name;
    change.metadata = change.object = body;
    BeforeChange before{true, {}, {}};
    Object now = Object::trusted(*change.kind, Payload(body, nullptr));
    if (old && labels && !old.object(*change.kind).has_labels_of(now)) change.before = &before;
    Transaction t = state_->begin();
    t.add(change, Origin{"tester", "", "", {}, 0});
    state_->commit(std::move(t), [this](const Result<Committed>& committed) {
      if (committed && !deaf_) index_->on_committed(*committed);
    });
  }
  void fill(const std::string& ns, int count) {
    for (int i = 0; i < count; ++i)
      write(ns, fmt::format("m{}", i), json::object{{"app", fmt::format("a{}", i)}});
    settle();
  }

  // A list in progress. It has the names and versions of its pages so far.
  struct Listing {
    ListQuery query;
    LabelSelector selector;
    Names items;
    bool expired = false;
  };
  static Listing listing(const std::string& text, std::optional<std::string> ns = "default",
                         const char* resource = "configmaps") {
    Listing out{{}, LabelSelector::parse(text).value(), {}};
    out.query.kind = &kind(resource);
    out.query.ns = std::move(ns);
    out.query.filter = [of = out.query.kind, selector = out.selector](const Stored& stored) {
      Object object = stored.object(*of);
      return selector.matches([&](std::string_view key) { return object.label(key); });
    };
    return out;
  }
  // Returns false after the last page.
  bool next_page(Listing* list, bool with_index) {
    ListPage page;
    auto candidates = with_index ? index_->find(list->query, list->selector) : std::nullopt;
    if (candidates) {
      ++indexed_pages_;
      page = candidates->page(list->query);
    } else if (Status s = state_->committed().list(list->query, &page); !s) {
      EXPECT_EQ(s.error().code, Code::kExpired);
      list->expired = true;
      return false;
    }
    EXPECT_TRUE(!list->query.revision || list->query.revision == page.revision);
    EXPECT_TRUE(list->query.limit == 0 || page.items.size() <= list->query.limit);
    for (const Stored& item : page.items)
      list->items.push_back(
          fmt::format("{}@{}", item.object(*list->query.kind).key().str(), item.revision.value()));
    list->query.revision = page.revision;
    list->query.token = page.token;
    return !page.token.empty();
  }
  void expect_as_without_index(const Listing& list) {
    Listing plain = list;
    plain.items.clear();
    plain.query.token.clear();
    plain.query.limit = 0;
    plain.expired = false;
    while (next_page(&plain, false)) continue;
    EXPECT_EQ(list.expired, plain.expired);
    if (plain.expired) return;
    EXPECT_EQ(list.items, plain.items) << list.selector.str();
  }
  // Lists, lets a build finish, and returns whether an index was used.
  bool uses_index(const std::string& text, const std::string& ns = "default") {
    size_t before = indexed_pages_;
    Listing list = listing(text, ns);
    while (next_page(&list, true)) continue;
    expect_as_without_index(list);
    settle();
    return indexed_pages_ > before;
  }

  Listing random_listing(Dice& dice) {
    Listing list = listing(dice.selector(), "one", dice.below(4) == 0 ? "secrets" : "configmaps");
    if (dice.below(2) == 0) list.query.ns.reset();
    list.query.limit = dice.below(4);
    uint64_t now = state_->committed().revision().value();
    if (dice.below(3) == 0) list.query.revision = Revision(now - dice.below(now / 8 + 1));
    return list;
  }
  void random_event(Dice& dice) {
    size_t choice = dice.below(1000);
    if (choice < 600) {
      write(dice.below(2) == 0 ? "one" : "one-more", fmt::format("m{}", dice.below(40)),
            dice.below(5) == 0 ? std::nullopt : std::optional(dice.labels()),
            dice.below(4) == 0 ? "secrets" : "configmaps");
    } else if (choice < 900) {
      world_->workers.step("journal");
      world_->workers.step("journal");
    } else if (choice < 960) {
      world_->workers.step("labels");
    } else if (choice < 990) {
      apply();
    } else if (choice < 994) {
      state_->compact_to(Revision(state_->committed().revision().value() * 19 / 20));
    } else if (choice < 998) {
      deaf_ = true;
      settle();
      deaf_ = false;
    } else {
      settle();
      restart();
    }
  }

  LabelIndexLimits limits_{
      .min_objects = 4, .min_stale_changes = 20, .min_objects_per_candidate = 2};
  std::unique_ptr<LabelIndex> index_;
  bool deaf_ = false;  // the index misses changes, as on a follower
  size_t indexed_pages_ = 0;
};

class LabelIndexProperty : public LabelIndexTest, public ::testing::WithParamInterface<int> {};

TEST_P(LabelIndexProperty, pages_beside_writes_equal_the_list_without_index) {
  Dice dice(GetParam());
  if (GetParam() % 2 == 0) {
    limits_.max_indexes = 3;
    limits_.max_recent_bytes = 600;
  }
  options_.keep_least = 0;
  restart();
  std::optional<Listing> list;
  size_t items = 0;
  for (int step = 0; step < 3000 && !HasFailure(); ++step) {
    random_event(dice);
    if (!state_->committed().revision()) continue;
    if (!list) list = random_listing(dice);
    if (next_page(&*list, dice.below(10) != 0)) continue;
    expect_as_without_index(*list);
    items += list->items.size();
    list.reset();
  }
  EXPECT_GT(indexed_pages_, 300U);
  EXPECT_GT(items, 300U);
}
INSTANTIATE_TEST_SUITE_P(Seeds, LabelIndexProperty, ::testing::Range(1, 7));

TEST_F(LabelIndexTest, is_built_by_a_worker_and_has_the_changes_made_meanwhile) {
  fill("default", 10);
  Listing list = listing("app=a1");
  EXPECT_FALSE(index_->find(list.query, list.selector));
  write("default", "new", json::object{{"app", "a1"}});
  while (world_->workers.step("journal")) continue;
  EXPECT_TRUE(state_->committed().find(kind("configmaps"), "default", "new"));
  EXPECT_FALSE(index_->find(list.query, list.selector));
  settle();
  EXPECT_TRUE(uses_index("app=a1"));
  EXPECT_FALSE(uses_index("app!=a1"));
  EXPECT_FALSE(uses_index("app in (a1,a2,a3,a4,a5,a6)"));
}

TEST_F(LabelIndexTest, pages_continue_behind_candidates_that_no_longer_match) {
  fill("default", 400);
  limits_.min_stale_changes = 1000;
  restart();
  uses_index("app=a1");
  for (const char* app : {"same", "other"}) {
    for (int i = 0; i < 150; ++i)
      write("default", fmt::format("m{}", i), json::object{{"app", app}});
  }
  write("default", "z", json::object{{"app", "same"}});
  settle();
  Listing list = listing("app=same");
  list.query.limit = 1;
  while (next_page(&list, true)) continue;
  EXPECT_EQ(indexed_pages_, 3U);
  EXPECT_EQ(list.items.size(), 1U);
}

TEST_F(LabelIndexTest, changes_that_keep_the_labels_take_no_memory) {
  fill("default", 10);
  uses_index("app=a1");
  size_t bytes = index_->bytes();
  fill("default", 10);
  EXPECT_TRUE(uses_index("app=a1"));
  EXPECT_EQ(index_->bytes(), bytes);
}

TEST_F(LabelIndexTest, is_built_again_without_deleted_objects) {
  fill("default", 100);
  uses_index("app=a1");
  size_t bytes = index_->bytes();
  for (int i = 10; i < 100; ++i) write("default", fmt::format("m{}", i), std::nullopt);
  settle();
  EXPECT_TRUE(uses_index("app=a1"));
  EXPECT_LT(index_->bytes(), bytes / 5);
}

TEST_F(LabelIndexTest, memory_is_bounded) {
  limits_.max_bytes = 1500;  // two of the small ones
  restart();
  fill("large", 200);
  for (const char* ns : {"a", "b", "c"}) fill(ns, 30);
  for (const char* ns : {"a", "b", "a", "c", "large"}) uses_index("app=a1", ns);
  EXPECT_LE(index_->bytes(), limits_.max_bytes);
  EXPECT_TRUE(uses_index("app=a1", "a"));
  EXPECT_TRUE(uses_index("app=a1", "c"));
  EXPECT_FALSE(uses_index("app=a1", "large"));
  EXPECT_FALSE(uses_index("app=a1", "b"));
  fill("b", 500);
  EXPECT_LE(index_->bytes(), limits_.max_bytes);
}

// ---- through a store ----

class LabelLists : public ::testing::TestWithParam<const char*> {
 protected:
  static constexpr int kObjects = 300;

  void SetUp() override {
    for (int i = 0; i < kObjects; ++i) create(i);
  }
  void create(int i) {
    json::value object{{"metadata", {{"name", fmt::format("m{}", i)}, {"labels", dice_.labels()}}}};
    Got got = w_.create(GetParam(), "default", json::serialize(object));
    ASSERT_TRUE(got || got.code() == Code::kAlreadyExists) << got.message();
  }
  void change_one() {
    int i = static_cast<int>(dice_.below(kObjects));
    create(i);
    json::value patch{{"metadata", {{"labels", dice_.labels()}}}};
    std::string name = fmt::format("m{}", i);
    ASSERT_TRUE(dice_.below(4) == 0
                    ? w_.remove(GetParam(), "default", name)
                    : w_.patch(GetParam(), "default", name, json::serialize(patch)));
  }
  wire::RequestT request(const std::string& ns, const std::string& selector, uint64_t revision) {
    auto out = StoreWorld::request(wire::Verb::List, GetParam(), ns, "");
    out.operations[0]->label_selector = selector;
    out.operations[0]->revision = revision;
    if (revision != 0) out.operations[0]->match = wire::ListMatch::Exact;
    return out;
  }
  // Reads pages beside changes, and compares them with a list that no index supports.
  void check(const std::string& ns, const std::string& selector, uint64_t revision) {
    wire::RequestT next = request(ns, selector, revision);
    next.operations[0]->limit = 6;
    std::vector<json::value> items;
    do {
      Got page = w_.call(next);
      ASSERT_TRUE(page) << page.message();
      revision = page.revision();
      items.insert(items.end(), page.items.begin(), page.items.end());
      next.operations[0]->continue_token = page.outcome.continue_token;
      change_one();
    } while (!next.operations[0]->continue_token.empty());
    std::vector<json::value> expected = w_.call(request(ns, "app", revision)).items;
    std::erase_if(expected, [&, parsed = LabelSelector::parse(selector).value()](const auto& item) {
      const json::object& labels = item.at("metadata").at("labels").as_object();
      return !parsed.matches([&](std::string_view key) -> std::optional<std::string_view> {
        if (!labels.contains(key)) return std::nullopt;
        return std::string_view(labels.at(key).as_string());
      });
    });
    EXPECT_EQ(items, expected) << selector << " at " << revision;
  }

  StoreWorld w_;
  Dice dice_{1};
};

TEST_P(LabelLists, are_right_at_each_revision_after_a_purge_and_a_restart) {
  for (int round = 0; round < 16; ++round) {
    uint64_t before = w_.store().state().committed().revision().value();
    check(round % 2 == 0 ? "default" : "", dice_.selector() + ",app", 0);
    if (round == 6) {
      ASSERT_TRUE(w_.patch(GetParam(), "default", "m1", R"({"metadata":{"labels":{"app":"a1"}}})"));
      before = w_.store().state().committed().revision().value();
      ASSERT_TRUE(w_.remove(GetParam(), "default", "m1"));
      auto purge = StoreWorld::request(wire::Verb::Purge, GetParam(), "default", "m1");
      purge.operations[0]->paths = {"metadata.labels.app"};
      Got purged = w_.call(std::move(purge));
      ASSERT_TRUE(purged) << purged.message();
      w_.world.run_for(std::chrono::seconds(5));
    }
    if (round == 10) w_.restart();
    check("default", "app in (a1,a2)", before);
  }
}

// Without an index, a page with a limit ends before an object that may not match.
TEST_P(LabelLists, use_an_index_that_follows_writes) {
  auto list = request("default", "only=one", 0);
  list.operations[0]->limit = 1;
  w_.call(list);
  w_.world.run_for(std::chrono::seconds(1));
  ASSERT_TRUE(w_.patch(GetParam(), "default", "m0", R"({"metadata":{"labels":{"only":"one"}}})"));
  Got page = w_.call(list);
  EXPECT_EQ(page.items.size(), 1U);
  EXPECT_EQ(page.outcome.continue_token, "");
}
INSTANTIATE_TEST_SUITE_P(Kinds, LabelLists, ::testing::Values("configmaps", "secrets"));

}  // namespace
}  // namespace kubus::store::testing
