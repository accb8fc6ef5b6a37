// What a replicated store must do in particular situations; scenarios/replication.sim has the
// random ones.
#include "tests/sim/cluster/members.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"
#include "tests/sim/cluster/cluster.h"

namespace kubus::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

const schema::KindInfo& config_maps() {
  return schema::builtin_kind("", "configmaps");
}

ObjectKey key_of(const std::string& name) {
  return {&config_maps(), "default", name};
}

wire::RequestT create(const std::string& name, const std::string& value = "") {
  boost::json::value object{{"metadata", {{"name", name}}}, {"data", {{"value", value}}}};
  return *kit::create_request(config_maps(), "default", object, {});
}

wire::RequestT set(const std::string& name, const std::string& value) {
  return kit::merge_patch_request(key_of(name), R"({"data":{"value":")" + value + "\"}}", {});
}

class Replicated : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.start();
    wait_until_complete();
  }
  void wait_until_complete() {
    world_.run_for(seconds(2));
    ASSERT_TRUE(world_.run_until([&] { return members_.complete(); }, seconds(30)));
  }
  // Returns the first outcome's failure too.
  Result<kit::Answer> call(wire::RequestT request) {
    std::optional<Result<kit::Answer>> answer;
    client_.call(std::move(request), [&](Result<kit::Answer> a) { answer = std::move(a); });
    world_.run_until([&] { return answer.has_value(); });
    Status s = *answer ? kit::status_of((*answer)->outcome()) : answer->error();
    return s ? *answer : s.error();
  }
  Result<kit::Answer> get(const std::string& name) {
    return call(kit::request_for(wire::Verb::Get, key_of(name)));
  }
  MemberMachine& leader() { return *members_.leader(); }
  MemberMachine& follower() {
    return members_.machines()[&leader() == &members_.machines().front() ? 1 : 0];
  }
  Process& process(const MemberMachine& machine) { return cluster_.process(machine.name); }
  bus::Duration time_of(const std::function<void()>& f) {
    int64_t began = world_.now_ns();
    f();
    return bus::Duration(world_.now_ns() - began);
  }
  static bool holds(const MemberMachine& machine, std::string_view text) {
    auto has = [&](ByteView bytes) { return as_text(bytes).find(text) != std::string_view::npos; };
    auto tables = *store::open_memory(machine.tables)->snapshot();
    for (size_t space = 0; space < store::kKeyspaces; ++space) {
      auto at = tables->cursor(static_cast<store::Keyspace>(space));
      for (at->lower_bound({}); at->valid(); at->next()) {
        if (has(at->value())) return true;
      }
    }
    return std::ranges::any_of(machine.log->files, [&](const auto& f) { return has(f.second); });
  }

  Cluster cluster_{1, {.nodes = 0, .schedulers = 0, .controllers = 0, .gateways = 0, .members = 3}};
  bus::sim::World& world_ = cluster_.world;
  Members& members_ = *cluster_.members();
  kit::Client client_{cluster_.outside("admin").ports(), cluster_.client_options("admin")};
};

TEST_F(Replicated, AWriteThatWaitsSucceedsSoonAfterTheLeaderDies) {
  for (int i = 0; i < 20; ++i) {
    Process& dead = process(leader());
    dead.kill();
    EXPECT_LT(time_of([&] { EXPECT_TRUE(call(create("a" + std::to_string(i)))); }),
              milliseconds(1500));
    dead.start();
    wait_until_complete();
  }
}

TEST_F(Replicated, ALeaderThatEndsHandsOverWithoutAnElectionTimeout) {
  MemberMachine& first = leader();
  members_.close(first);
  EXPECT_LT(time_of([&] { world_.run_until([&] { return !process(first).runs(); }); }),
            milliseconds(100));
  EXPECT_LT(time_of([&] { EXPECT_TRUE(call(create("a"))); }), milliseconds(100));
}

TEST_F(Replicated, AFollowerThatBecomesLeaderServesCustomKinds) {
  boost::json::value definition = boost::json::parse(R"({"metadata":{"name":"cogs.example.com"},
      "spec":{"group":"example.com","scope":"Namespaced","names":{"plural":"cogs","kind":"Cog"},
      "versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{
      "type":"object","properties":{"teeth":{"type":"integer","minimum":3}}}}}]}})");
  const auto& definitions =
      schema::builtin_kind("apiextensions.k8s.io", "customresourcedefinitions");
  schema::KindInfo cogs =
      schema::custom_kind(schema::kFirstCustomNumber, "example.com", "v1", "cogs", "Cog", true);
  auto create_cog = [&](const std::string& name, int teeth) {
    boost::json::value cog{{"metadata", {{"name", name}}}, {"teeth", teeth}};
    return call(*kit::create_request(cogs, "default", cog, {}));
  };
  // All members have reported their format, so a silent one prevents nothing.
  ASSERT_TRUE(call(create("a")));
  MemberMachine& copier = follower();
  members_.wipe(copier);
  world_.run_for(seconds(2));
  ASSERT_TRUE(call(*kit::create_request(definitions, "", definition, {})));
  ASSERT_TRUE(create_cog("first", 3));
  if (!process(copier).runs()) process(copier).start();
  wait_until_complete();
  for (int i = 0; i < 6; ++i) {
    Process& dead = process(leader());
    dead.kill();
    EXPECT_TRUE(create_cog(std::to_string(i), 4));
    EXPECT_EQ(create_cog("smooth", 0).error().code, Code::kInvalid);
    EXPECT_TRUE(call(kit::request_for(wire::Verb::Get, {&cogs, "default", "first"})));
    dead.start();
    wait_until_complete();
  }
  EXPECT_EQ(members_.divergence(), "");
}

TEST_F(Replicated, AnIdleStoreAnswersAtOnceAndKeepsItsLeader) {
  MemberMachine& first = leader();
  for (int i = 0; i < 50; ++i) {
    world_.run_for(milliseconds(5003));
    EXPECT_LT(time_of([&] { EXPECT_TRUE(call(create("a" + std::to_string(i)))); }),
              milliseconds(30));
  }
  EXPECT_EQ(first.member->stats().leader_changes, 1U);
}

TEST_F(Replicated, TheNextLeaderRemembersOutcomesAndRefusals) {
  auto with_id = [](wire::RequestT request, const char* id) {
    request.id = id;
    return request;
  };
  ASSERT_TRUE(call(with_id(create("a"), "created")));
  ASSERT_EQ(call(with_id(set("b", "late"), "refused")).error().code, Code::kNotFound);
  ASSERT_TRUE(call(create("b")));
  process(leader()).kill();
  auto again = call(with_id(create("a"), "created"));
  ASSERT_TRUE(again) << again.error().message;
  EXPECT_TRUE(again->outcome().repeated());
  auto refused = call(with_id(set("b", "late"), "refused"));
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message, HasSubstr("\"b\" not found"));
}

TEST_F(Replicated, APurgedValueLeavesEveryMemberEvenOneThatWasAway) {
  constexpr const char* kPassword = "correct-horse-battery";
  ASSERT_TRUE(call(create("db", kPassword)));
  ASSERT_TRUE(call(set("db", "another")));
  world_.run_for(seconds(3));
  for (const MemberMachine& machine : members_.machines()) ASSERT_TRUE(holds(machine, kPassword));
  Process& away = process(follower());
  away.kill();
  wire::RequestT purge = kit::request_for(wire::Verb::Purge, key_of("db"));
  purge.operations[0]->paths = {"data.value"};
  ASSERT_TRUE(call(std::move(purge)));
  world_.run_for(seconds(5));
  away.start();
  wait_until_complete();
  world_.run_for(seconds(15));
  for (const MemberMachine& machine : members_.machines())
    EXPECT_FALSE(holds(machine, kPassword)) << machine.name;
  EXPECT_EQ(members_.divergence(), "");
}

TEST_F(Replicated, AFollowerAnswersHistoryWithTheLatestWrite) {
  ASSERT_TRUE(call(create("a")));
  for (unsigned versions = 2; versions < 10; ++versions) {
    ASSERT_TRUE(call(set("a", std::to_string(versions))));
    auto history = call(kit::request_for(wire::Verb::History, key_of("a")));
    ASSERT_TRUE(history);
    EXPECT_EQ(history->outcome().events()->size(), versions);
  }
  uint64_t answered = 0;
  for (MemberMachine& machine : members_.machines())
    answered += machine.member->stats().passed_reads;
  EXPECT_EQ(answered, 8U);
  EXPECT_EQ(leader().member->stats().passed_reads, 0U);
}

TEST_F(Replicated, WithoutAMajorityItServesReadsUntilItIsFoundedAgain) {
  ASSERT_TRUE(call(create("a")));
  world_.run_for(milliseconds(200));
  MemberMachine& last = follower();
  for (MemberMachine& machine : members_.machines()) {
    if (&machine != &last) process(machine).kill();
  }
  auto read = get("a");
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_THAT(read->outcome().warnings()->Get(0)->str(), HasSubstr("may be out of date"));
  EXPECT_THAT(call(create("b")).error().message, HasSubstr("a majority of its members"));

  process(last).kill();
  ASSERT_TRUE(members_.found(last));
  process(last).start();
  ASSERT_TRUE(call(create("b")));
  EXPECT_EQ(get("a")->outcome().warnings(), nullptr);

  cluster_.start();
  world_.run_for(seconds(5));
  for (MemberMachine& machine : members_.machines()) {
    if (&machine == &last) continue;
    EXPECT_THAT(machine.failure, HasSubstr("recovered without this member"));
    members_.wipe(machine);
  }
  cluster_.start();
  wait_until_complete();
  process(last).kill();
  EXPECT_TRUE(get("b"));
}

TEST_F(Replicated, AMemberThatMissedItsPromotionStillVotes) {
  MemberMachine &first = leader(), &second = follower();
  for (MemberMachine& machine : members_.machines()) {
    if (&machine != &first) members_.wipe(machine);
  }
  process(first).kill();
  ASSERT_TRUE(members_.found(first));
  process(first).start();
  process(second).start();
  // The link breaks just as the leader appends the promotion.
  world_.on_trace([&](std::string_view line) {
    if (line.ends_with("the members are now " + first.name + ", " + second.name))
      second.replica_host->set_connected(false);
  });
  ASSERT_TRUE(world_.run_until([&] { return second.copies > 1; }));
  ASSERT_TRUE(world_.run_until([&] { return members_.leader() == nullptr; }, seconds(10)));
  world_.on_trace(nullptr);
  second.replica_host->set_connected(true);
  EXPECT_TRUE(call(create("a")));
}

TEST_F(Replicated, ALeaderWhoseTablesFailGivesWay) {
  MemberMachine& first = leader();
  first.tables->set_failure("the disk is broken");
  ASSERT_TRUE(call(create("a")));
  world_.run_for(seconds(4));
  EXPECT_NE(&leader(), &first);
  EXPECT_TRUE(call(create("b", "written meanwhile")));
  first.tables->set_failure("");
  world_.run_for(seconds(4));
  EXPECT_TRUE(holds(first, "written meanwhile"));
}

TEST_F(Replicated, ALeaderWhoseStoreHangsGivesWay) {
  process(leader()).host()->pause();
  EXPECT_TRUE(call(create("a")));
}

TEST_F(Replicated, ALeaderWithoutALeaseRefusesNothing) {
  constexpr size_t kBeyondTheQueue = 4200;
  leader().replica_host->pause();
  world_.run_for(milliseconds(280));
  size_t answered = 0, created = 0;
  for (size_t i = 0; i < kBeyondTheQueue; ++i) {
    client_.call(create("a" + std::to_string(i)), [&](const Result<kit::Answer>& answer) {
      ++answered;
      created += answer.ok();
    });
  }
  world_.run_for(milliseconds(10));
  EXPECT_EQ(answered, 0U);
  world_.run_until([&] { return answered == kBeyondTheQueue; });
  EXPECT_GT(created, 4000U);
}

TEST_F(Replicated, ASilentMemberShowsAsACondition) {
  auto conditions = [&] {
    const schema::KindInfo& kind = schema::builtin_kind("", "componentstatuses");
    auto answer = call(kit::request_for(wire::Verb::Get, {&kind, "", "etcd-0"}));
    const auto* object = answer->outcome().object();
    return boost::json::serialize(codec::to_value(kind, ByteView(object->data(), object->size())));
  };
  EXPECT_THAT(conditions(), HasSubstr(R"("type":"MemberBehind","status":"False")"));
  MemberMachine& silent = follower();
  process(silent).kill();
  world_.run_for(seconds(2));
  EXPECT_THAT(conditions(), HasSubstr(R"("type":"MemberBehind","status":"True")"));
  EXPECT_THAT(conditions(), HasSubstr("don't keep up: " + silent.name));
}

TEST_F(Replicated, ANewLeaderAnnouncesTheHeadsOfQuietLanes) {
  ASSERT_TRUE(call(create("a")));
  world_.run_for(seconds(3));
  for (MemberMachine& machine : members_.machines()) process(machine).kill();
  bool heard = false;
  auto heads = cluster_.outside("admin").ports().bus.subscribe(
      client_.subjects().heads_of({.resource = "configmaps", .ns = "default"}),
      [&](const bus::Message&) { heard = true; });
  cluster_.start();
  EXPECT_TRUE(world_.run_until([&] { return heard; }, seconds(5)));
}

TEST_F(Replicated, TheLeaderCanBeRemoved) {
  MemberMachine& first = leader();
  for (int i = 0; i < 20; ++i) {
    members_.remove(first);
    EXPECT_TRUE(call(create("a" + std::to_string(i))));
    world_.run_for(milliseconds(200));
  }
  EXPECT_THAT(first.failure, HasSubstr("was removed"));
  EXPECT_EQ(leader().member->stats().members, 2U);
}

TEST_F(Replicated, ANewMemberGetsTheLargestObjects) {
  for (const char* name : {"a", "b", "c", "d", "e"})
    ASSERT_TRUE(call(create(name, std::string(1'000'000, *name))));
  MemberMachine& replaced = follower();
  members_.wipe(replaced);
  process(replaced).start();
  wait_until_complete();
  world_.run_for(seconds(3));
  EXPECT_TRUE(holds(replaced, std::string(1'000'000, 'e')));
  EXPECT_EQ(members_.divergence(), "");
}

}  // namespace
}  // namespace kubus::sim
