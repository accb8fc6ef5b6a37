// The routes /overview and /timeline, answered by a complete store.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <random>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "services/gateway/history/summaries.h"
#include "services/gateway/testing/exchange.h"
#include "services/history/outline/outline.h"
#include "services/history/outline/question.h"
#include "services/store/state/jumps.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::gateway::history {
namespace {

namespace json = boost::json;
using store::testing::Got;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using Texts = std::vector<std::string>;

// Returns the values at these JSON pointers in each item, separated by spaces; "-" if absent.
Texts each(const json::value& items, std::initializer_list<const char*> pointers) {
  Texts out;
  for (const json::value& item : items.as_array()) {
    Texts words;
    for (const char* pointer : pointers) {
      json::error_code absent;
      const json::value* v = item.find_pointer(pointer, absent);
      words.emplace_back(!v ? "-" : v->is_string() ? v->as_string().c_str() : json::serialize(*v));
    }
    out.push_back(fmt::format("{}", fmt::join(words, " ")));
  }
  return out;
}

// ann may do everything; vic may view the namespace shop.
class Summaries : public ::testing::Test, public inquiry::Source {
 protected:
  Summaries() {
    for (const char* ns : {"shop", "bank"})
      ok(w_.create("namespaces", "", fmt::format(R"({{"metadata":{{"name":"{}"}}}})", ns)));
    w_.grant("ann", "", "ann", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
    start_ = ok(w_.create("rolebindings", "shop", R"({"metadata":{"name":"vic"},"subjects":[
        {"kind":"User","name":"vic"}],"roleRef":{"kind":"ClusterRole","name":"view"}})"));
  }

  Result<kit::Answer> call(wire::RequestT request) override {
    ++calls_;
    request.on_behalf_of = store::testing::identity(user_, groups_);
    std::optional<Result<kit::Answer>> answer;
    asked_->client("gateway").call(std::move(request),
                                   [&](auto a) { answer.emplace(std::move(a)); });
    asked_->world.run_until([&] { return answer.has_value(); });
    Status s = *answer ? kit::status_of((*answer)->outcome()) : Status();
    return s ? *answer : Result<kit::Answer>(s.error());
  }
  const schema::Registry& kinds() const override { return schema::builtin_registry(); }
  int64_t now_ns() override { return asked_->host("gateway").ports().clock.wall_ns(); }

  // An error is returned as an object with the member "error".
  json::value ask(const Route& route, const std::string& query) {
    FakeExchange exchange("GET", fmt::format("{}?{}", route.path, query));
    auto arguments = Arguments::parse(exchange.r, route.parameters, kinds());
    inquiry::Notes notes;
    Answer answer = arguments ? route.answer({*this, *arguments, &notes}) : arguments.error();
    return answer ? *answer : json::object{{"error", answer.error().message}};
  }
  json::value overview(const std::string& query = "") { return ask(overview_route(), query); }
  json::value timeline(const std::string& query = "") {
    return ask(timeline_route(), fmt::format("since={}&{}", start_, query));
  }
  Texts workloads(const std::string& query = "") {
    Texts out;
    json::value answer = overview(query);
    for (const json::value& group : answer.at("groups").as_array()) {
      for (std::string& one :
           each(group.at("workloads"), {"/name", "/state", "/ready", "/desired"}))
        out.push_back(std::move(one));
    }
    return out;
  }

  static uint64_t ok(const Got& got) {
    EXPECT_TRUE(got) << got.message();
    return got.revision();
  }
  uint64_t deploy(const std::string& ns, const std::string& name) {
    json::value d = json::parse(R"({"metadata":{},"spec":{"replicas":2,
        "selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},"spec":{
        "containers":[{"name":"c","image":"i","envFrom":[{"configMapRef":{"name":"config"}},
        {"secretRef":{"name":"login"}}]}]}}}})");
    d.at("metadata").as_object()["name"] = name;
    return ok(w_.create_as("ann", "deployments", ns, json::serialize(d)));
  }
  uint64_t report(const std::string& ns, const std::string& name, int ready, int updated = 2) {
    auto status = fmt::format(
        R"({{"status":{{"replicas":2,"readyReplicas":{},"updatedReplicas":{}}}}})", ready, updated);
    return ok(w_.patch("deployments", ns, name, status, "status", "controllers"));
  }
  uint64_t open_problem(const std::string& ns, const std::string& name, const char* prefix = "") {
    json::object subject{{"apiVersion", ns.empty() ? "v1" : "apps/v1"},
                         {"kind", ns.empty() ? "Node" : "Deployment"},
                         {"name", name}};
    json::value p{{"metadata", {{"name", prefix + name}}},
                  {"spec", {{"subject", subject}, {"reason", "Crashing"}, {"impact", "down"}}}};
    return ok(w_.create(ns.empty() ? "clusterproblems" : "problems", ns, json::serialize(p),
                        "controllers"));
  }
  uint64_t remove(const std::string& resource, const std::string& ns, const std::string& name) {
    return ok(w_.remove(resource, ns, name, "controllers"));
  }
  uint64_t make(const std::string& resource, const std::string& ns, const std::string& name) {
    return ok(
        w_.create_as("ann", resource, ns, fmt::format(R"({{"metadata":{{"name":"{}"}}}})", name)));
  }
  void compact_to(uint64_t horizon) {
    w_.store().state().compact_to(Revision(horizon));
    ASSERT_TRUE(w_.world.run_until(
        [&] { return w_.store().state().committed().compacted() >= Revision(horizon); }));
  }

  // Writes ConfigMaps "c0", "c1" and so on.
  void write_many(int count) {
    for (int i = 0; i < count; ++i) make("configmaps", "shop", fmt::format("c{}", i));
  }
  uint64_t edit_config(int n) {
    return ok(
        w_.patch("configmaps", "shop", "config", fmt::format(R"({{"data":{{"n":"{}"}}}})", n)));
  }
  json::value time_at(uint64_t at) {
    return ask(timeline_route(), fmt::format("until={}", at)).at_pointer("/until/time");
  }
  // As after a restore.
  void jump() {
    w_.copy_of_tables();
    w_.crash();
    std::shared_ptr<store::MemoryTables> tables(std::shared_ptr<void>(), &w_.tables());
    ASSERT_TRUE(store::request_jump(*store::open_memory(tables), now_ns()));
    w_.start();
    w_.world.run_for(std::chrono::seconds(1));
  }

  store::testing::ApiWorld w_{1, [] {
                                store::StoreOptions options;
                                options.state.keep_changes = std::chrono::days(90);
                                return options;
                              }()};
  store::testing::StoreWorld* asked_ = &w_;
  Texts groups_;
  std::string user_ = "ann";
  uint64_t start_ = 0;
  int calls_ = 0;
};

TEST_F(Summaries, TheTimelineShowsAReleaseThatWasRevertedBeforeAProblemOpened) {
  deploy("shop", "web");
  start_ = report("shop", "web", 2);
  auto release = [&](const char* name) {
    const json::object config{{"metadata", {{"name", name}}}};
    json::object guard = config;
    guard["spec"] = {{"watchSeconds", 60}};
    auto both = kit::create_request(schema::builtin_kind("", "configmaps"), "shop", config, {});
    auto last = kit::create_request(schema::builtin_kind("kubus.io", "guards"), "shop", guard, {});
    both->operations.push_back(std::move(last->operations[0]));
    both->atomic = true;
    return ok(w_.as("ann", *std::move(both)));
  };
  auto revert = [&](const char* name) {
    return ok(w_.patch("guards", "shop", name,
                       R"({"status":{"state":"Reverted","problem":{"name":"deployment/web"}}})",
                       "status", "controllers"));
  };
  const uint64_t released = release("fast"), reverted = revert("fast");
  release("slow");
  const uint64_t opened = open_problem("shop", "web", "deployment.");
  revert("slow");
  user_ = "vic";
  EXPECT_THAT(each(timeline().at_pointer("/rows/0/spans"),
                   {"/health", "/reason", "/from/revision", "/to/revision"}),
              ElementsAre(fmt::format("problem ReleaseReverted {} {}", released, reverted),
                          fmt::format("problem Crashing {} -", opened)));
  EXPECT_EQ(overview(fmt::format("at={}", released)).at_pointer("/counts/problems"), 0);
  compact_to(reverted);
  start_ = reverted;
  EXPECT_THAT(each(timeline().at_pointer("/rows/0/spans"), {"/reason"}), ElementsAre("Crashing"));
}

TEST_F(Summaries, TheOverviewShowsEachRevisionAsItWas) {
  uint64_t made = deploy("shop", "web"), ready = report("shop", "web", 2);
  uint64_t rolls = report("shop", "web", 1, 1), broken = open_problem("shop", "web");
  remove("problems", "shop", "web");
  uint64_t gone = remove("deployments", "shop", "web");
  auto at = [&](uint64_t revision) { return workloads(fmt::format("at={}", revision)); };
  EXPECT_THAT(at(made - 1), IsEmpty());
  EXPECT_THAT(at(made), ElementsAre("web Starting 0 2"));
  EXPECT_THAT(at(ready), ElementsAre("web Ready 2 2"));
  EXPECT_THAT(at(rolls), ElementsAre("web Rolling out 1 2"));
  EXPECT_THAT(at(broken), ElementsAre("web Crashing 1 2"));
  EXPECT_THAT(at(gone), IsEmpty());
  EXPECT_THAT(each(overview(fmt::format("at={}", broken)).at("problems"),
                   {"/subject/resource", "/subject/name", "/impact"}),
              ElementsAre("deployments web down"));
  EXPECT_EQ(overview().at("revision"), gone);
  EXPECT_EQ(overview().at_pointer("/counts/problems"), 0);
}

TEST_F(Summaries, APodThatOnlyPullsAnImageIsNotInTheOverview) {
  auto create = [&](const char* name, bool describes) {
    json::value pod = json::parse(R"({"spec":{"containers":[{"name":"c","image":"i"}]},
        "metadata":{"labels":{"kubus.io/compose-service":"kubus.images"}}})");
    json::object& metadata = pod.at("metadata").as_object();
    metadata["name"] = name;
    if (describes) metadata["annotations"].emplace_object()["kubus.io/describe-images"] = "true";
    auto request = kit::create_request(schema::builtin_kind("", "pods"), "shop", pod, {});
    if (describes) request->id = kit::id_in_group(std::string(kit::kNoUndoGroupPrefix) + "1");
    ok(w_.as("ann", *std::move(request)));
  };
  create("pull-db", true);
  create("labelled", false);
  EXPECT_THAT(workloads(), ElementsAre("labelled Starting 0 1"));
  EXPECT_THAT(each(timeline().at("rows"), {"/name"}), ElementsAre("labelled"));
  const auto shown = each(overview().at("changes"), {"/object/name"});
  EXPECT_THAT(shown, testing::Contains("labelled"));
  EXPECT_THAT(shown, testing::Not(testing::Contains("pull-db")));
  EXPECT_THAT(each(timeline().at("markers"), {"/object/name"}), testing::Contains("pull-db"));
}

TEST_F(Summaries, APodIsAWorkloadUntilItIsAdoptedAndThenItsChangesBelongToTheOwner) {
  deploy("default", "web");
  ok(w_.create_pod("lone"));
  EXPECT_THAT(workloads(), ElementsAre("lone Starting 0 1", "web Starting 0 2"));
  ok(w_.patch("pods", "default", "lone", R"({"metadata":{"labels":{"pod-template-hash":"x1"},
      "ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-x1","uid":"u",
      "controller":true}]}})"));
  EXPECT_THAT(workloads(), ElementsAre("web Starting 0 2"));
  EXPECT_THAT(each(timeline("search=WE").at_pointer("/rows/0/markers"), {"/object/name"}),
              ElementsAre("web", "lone"));
}

TEST_F(Summaries, HealthyGroupsAreFoldedAndCanBePaged) {
  for (const char* name : {"a", "b", "c", "d"}) {
    deploy("shop", name);
    report("shop", name, 2);
    ok(w_.create_node(name));
  }
  deploy("bank", "e");
  report("bank", "e", 2);
  open_problem("shop", "c");
  open_problem("", "d");
  json::value folded = overview("limit=3");
  EXPECT_THAT(each(folded.at("groups"), {"/namespace", "/counts/healthy", "/folded"}),
              ElementsAre("shop 3 3", "bank 1 0"));
  EXPECT_THAT(each(folded.at_pointer("/nodes/items"), {"/name", "/health"}), Contains("d problem"));
  EXPECT_EQ(folded.at_pointer("/counts/pods/ready"), 10);
  EXPECT_THAT(workloads("namespace=shop&limit=3&offset=0"),
              ElementsAre("c Crashing 2 2", "a Ready 2 2", "b Ready 2 2"));
  EXPECT_THAT(workloads("namespace=shop&limit=3&offset=3"), ElementsAre("d Ready 2 2"));
  EXPECT_THAT(workloads("search=e"), ElementsAre("e Ready 2 2"));
  EXPECT_THAT(each(overview("part=nodes&offset=3").at_pointer("/nodes/items"), {"/name"}),
              ElementsAre("c"));
}

TEST_F(Summaries, TheTimelineHasLivesSpansAndMarkers) {
  deploy("bank", "calm");
  uint64_t made = deploy("shop", "web"), ready = report("shop", "web", 2);
  uint64_t edited = make("configmaps", "shop", "config"), fell = report("shop", "web", 0);
  uint64_t broken = open_problem("shop", "web"), solved = remove("problems", "shop", "web");
  uint64_t gone = remove("deployments", "shop", "web");
  json::value all = timeline();
  EXPECT_THAT(each(all.at("rows"), {"/name", "/health", "/lives/0/to/revision"}),
              ElementsAre(fmt::format("web deleted {}", gone), "calm progressing -"));
  EXPECT_THAT(each(all.at_pointer("/rows/0/spans"), {"/reason", "/from/revision", "/to/revision"}),
              ElementsAre(fmt::format("Starting {} {}", made, ready),
                          fmt::format("Starting {} {}", fell, broken),
                          fmt::format("Crashing {} {}", broken, solved),
                          fmt::format("Starting {} {}", solved, gone)));
  EXPECT_THAT(each(all.at_pointer("/rows/0/markers"), {"/author", "/revision", "/row/name"}),
              ElementsAre(fmt::format("ann {} web", made), fmt::format("ann {} web", edited)));
  json::value track = timeline(fmt::format("rows=false&until={}", broken));
  EXPECT_THAT(each(track.at("trouble"), {"/from/revision", "/to"}),
              ElementsAre(fmt::format("{} -", broken)));
  EXPECT_THAT(track.at("rows").as_array(), IsEmpty());
  EXPECT_THAT(each(timeline("buckets=1").at("markers"), {"/count", "/revision", "/first/revision"}),
              ElementsAre(fmt::format("3 {} {}", edited, start_ + 1)));
  start_ = gone;
  EXPECT_THAT(each(timeline().at("rows"), {"/name", "/lives"}), ElementsAre("calm [{}]"));
}

TEST_F(Summaries, AUserOfOneNamespaceLearnsNothingOfOthers) {
  deploy("shop", "web");
  deploy("bank", "vault");
  make("secrets", "shop", "login");
  ok(w_.create_node("machine"));
  open_problem("bank", "vault");
  open_problem("", "machine");
  user_ = "vic";
  json::value seen = overview(), band = timeline();
  EXPECT_THAT(each(seen.at("namespaces"), {""}), ElementsAre("shop"));
  EXPECT_EQ(seen.at("everywhere"), false);
  EXPECT_EQ(seen.at_pointer("/changes/0/object/name"), "web");
  EXPECT_THAT(each(seen.at("hidden"), {""}), ElementsAre("nodes", "clusterproblems"));
  EXPECT_EQ(seen.at_pointer("/counts/workloads/total"), 1);
  EXPECT_THAT(each(band.at("markers"), {"/object/name"}), ElementsAre("web"));
  EXPECT_THAT(band.at("trouble").as_array(), IsEmpty());
  for (const char* word : {"bank", "vault", "login", "machine"})
    EXPECT_THAT(json::serialize(seen) + json::serialize(band), Not(HasSubstr(word)));
  for (const char* query : {"namespace=bank", "namespace=absent"})
    EXPECT_THAT(json::serialize(overview(query)), HasSubstr("cannot list"));
  remove("rolebindings", "shop", "vic");
  EXPECT_THAT(workloads(), IsEmpty());
  EXPECT_THAT(timeline().at("rows").as_array(), IsEmpty());
}

// The reference is the store's own list at each revision.
TEST_F(Summaries, EqualsTheStateAcrossCompactionAndRestarts) {
  std::mt19937 random(7);
  std::set<std::string> living;
  uint64_t horizon = start_, last = start_;
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 25; ++i) {
      std::string name = fmt::format("w{}", random() % 6);
      if (living.insert(name).second) {
        last = deploy("shop", name);
      } else if (random() % 3 == 0) {
        last = remove("deployments", "shop", living.extract(name).value());
      } else {
        last = std::max(last, report("shop", name, static_cast<int>(random() % 3)));
      }
    }
    if (round % 2 == 1) compact_to(horizon = last - random() % 30 % (last - horizon));
    if (round % 5 == 4) w_.restart();
    for (uint64_t at : {horizon, horizon + random() % (last - horizon + 1), last}) {
      wire::RequestT list = w_.request(wire::Verb::List, "deployments", "shop", "");
      list.operations[0]->revision = at;
      list.operations[0]->match = wire::ListMatch::Exact;
      Texts expected;
      for (const std::string& one : each(json::value_from(w_.call(std::move(list)).items),
                                         {"/metadata/name", "/status/readyReplicas"})) {
        char ready = one.back() == '-' ? '0' : one.back();
        expected.push_back(fmt::format("{} {} {} 2", one.substr(0, 2),
                                       ready == '2' ? "Ready" : "Starting", ready));
      }
      EXPECT_THAT(workloads(fmt::format("at={}", at)),
                  ::testing::UnorderedElementsAreArray(expected))
          << "round " << round << ", revision " << at;
    }
  }
  EXPECT_THAT(json::serialize(overview(fmt::format("at={}", horizon - 1))), HasSubstr("compacted"));
  EXPECT_EQ(ask(timeline_route(), "").at_pointer("/since/revision"), horizon);
}

TEST_F(Summaries, DeletionsThatWereCompactedUnseenLeaveNoWorkload) {
  deploy("shop", "web");
  open_problem("shop", "web");
  EXPECT_THAT(workloads(), ElementsAre("web Crashing 0 2"));
  remove("problems", "shop", "web");
  remove("deployments", "shop", "web");
  compact_to(make("configmaps", "shop", "config"));
  EXPECT_THAT(workloads(), IsEmpty());
  EXPECT_EQ(overview().at_pointer("/counts/problems"), 0);
}

TEST_F(Summaries, ALongHistoryIsReadInSlices) {
  write_many(1200);
  deploy("shop", "web");
  EXPECT_THAT(workloads(), ElementsAre("web Starting 0 2"));
  EXPECT_GT(std::exchange(calls_, 0), 1);
  overview();
  EXPECT_EQ(calls_, 1);
  EXPECT_LE(timeline("buckets=10").at("markers").as_array().size(), 10);
}

TEST_F(Summaries, OnlyAPartialOverviewDoesNotWaitForALongHistory) {
  deploy("shop", "web");
  deploy("bank", "vault");
  deploy("shop", "gone");
  remove("deployments", "shop", "gone");
  report("shop", "web", 2);
  open_problem("bank", "vault");
  ok(w_.create_node("machine"));
  ok(w_.create_pod("lone"));
  uint64_t early = make("configmaps", "shop", "config");
  for (int n = 0; n < 20'000;) {
    wire::RequestT many;
    for (int i = 0; i < 500; ++i) {
      auto one = kit::merge_patch_request({&store::testing::kind("configmaps"), "shop", "config"},
                                          fmt::format(R"({{"data":{{"n":"{}"}}}})", ++n), {});
      many.operations.push_back(std::move(one.operations[0]));
    }
    ok(w_.call(std::move(many)));
  }
  w_.restart();
  w_.world.run_for(std::chrono::seconds(1));
  ASSERT_GT(w_.store().state().committed().revision().value(), early + 20'000 - 1);
  json::object partial = overview("partial=true").as_object();
  EXPECT_LT(std::exchange(calls_, 0), 20) << "the history takes 39 requests";
  EXPECT_EQ(partial["partial"], true);
  EXPECT_THAT(each(partial["notes"], {""}),
              ElementsAre(HasSubstr("earlier changes may be missing")));
  uint64_t before = partial["revision"].to_number<uint64_t>();
  deploy("shop", "new");
  EXPECT_THAT(workloads("partial=true"), Contains("new Starting 0 2"));
  EXPECT_THAT(each(overview("partial=true").at("changes"), {"/object/name"}), ElementsAre("new"));
  EXPECT_EQ(overview(fmt::format("partial=true&at={}", before)).at("groups"), partial["groups"]);
  json::object plain = overview().as_object();
  EXPECT_FALSE(plain.contains("partial"));
  EXPECT_THAT(each(plain["changes"], {"/object/name"}), Contains("config"));
  EXPECT_THAT(workloads(fmt::format("at={}", start_ + 3)), Contains("gone Starting 0 2"));
  json::object whole = overview(fmt::format("at={}", before)).as_object();
  EXPECT_FALSE(whole.contains("partial"));
  for (const char* member : {"namespaces", "problems", "counts", "groups", "nodes"})
    EXPECT_EQ(partial[member], whole[member]) << member;
}

TEST_F(Summaries, CatchingUpWaitsForWritersAndStillEnds) {
  write_many(3000);
  deploy("shop", "web");
  bool writing = true;
  int count = 0;
  std::function<void(int)> write = [&](int i) {
    auto r = w_.request(wire::Verb::Patch, "configmaps", "shop", fmt::format("c{}", i));
    std::string text = fmt::format(R"({{"data":{{"n":"{}"}}}})", ++count);
    r.operations[0]->patch_type = wire::PatchType::Merge;
    r.operations[0]->patch.assign(text.begin(), text.end());
    w_.client("admin").call(std::move(r), [&, i](const Result<kit::Answer>&) {
      if (writing) write(i);
    });
  };
  for (int i = 0; i < 10; ++i) write(i);
  w_.world.run_for(std::chrono::milliseconds(100));
  EXPECT_THAT(workloads(), ElementsAre("web Starting 0 2"));
  EXPECT_GT(w_.store().stats().reads_held, 0U);
  writing = false;
  w_.world.run_for(std::chrono::milliseconds(200));
}

TEST_F(Summaries, ARefusedQuestionReadsNoHistory) {
  write_many(1200);
  user_ = "vic";
  EXPECT_THAT(json::serialize(overview("namespace=bank")), HasSubstr("cannot list"));
  EXPECT_EQ(calls_, 1);
}

TEST_F(Summaries, AQuestionAboutOneNamespaceLooksIntoNoOther) {
  EXPECT_THAT(each(overview("namespace=shop").at("namespaces"), {""}), ElementsAre("shop"));
  EXPECT_THAT(each(overview().at("namespaces"), {""}), Contains("bank"));
}

TEST_F(Summaries, AnObjectOfVeryManyWorkloadsIsInNoRow) {
  for (size_t i = 0; i < outline::Outline::kMaxUsers; ++i) deploy("shop", fmt::format("w{}", i));
  uint64_t shared = make("configmaps", "shop", "config");
  deploy("shop", "more");
  uint64_t common = edit_config(1);
  json::value band = timeline("search=w63");
  EXPECT_EQ(band.at_pointer("/rows/0/markers").as_array().back().at("revision"), shared);
  EXPECT_EQ(band.at("markers").as_array().back().at("revision"), common);
}

TEST_F(Summaries, TracksHoldALimitedNumberOfChanges) {
  constexpr size_t kChanges = 20;
  for (int i = 0; i < 8; ++i) deploy("shop", fmt::format("w{}", i));
  uint64_t last = make("configmaps", "shop", "config");
  for (int i = 0; i < 100; ++i) last = edit_config(i);
  outline::Outline small(kinds(), kChanges);
  store::View view = w_.store().state().committed();
  for (uint64_t r = start_ + 1; r <= last; ++r) {
    Payload event = view.event(Revision(r));
    auto resource = flatbuffers::GetRoot<wire::Event>(event.data())->resource()->string_view();
    small.add(store::testing::kind(resource), event);
    size_t held = 0;
    for (const auto& [key, track] : small.tracks()) held += track.changes[outline::kPeople].size();
    ASSERT_LE(held, 3 * kChanges) << r;
  }
  EXPECT_EQ(small.changes(outline::kPeople).size(), 2 * kChanges / 8);
  EXPECT_EQ(small.dropped(outline::kPeople), last - small.changes(outline::kPeople).size());
}

TEST_F(Summaries, ShowWhatProgramsChangedOnlyOnRequestAndWithoutTheirReports) {
  const char* ci = "system:serviceaccount:ci:bot";
  start_ = deploy("shop", "web") - 1;
  w_.grant(ci, "", "ci", R"({"apiGroups":["*"],"resources":["*"],"verbs":["*"]})");
  ok(w_.create_as(ci, "configmaps", "shop", R"({"metadata":{"name":"config"}})"));
  ok(w_.create_as(ci, "leases", "shop", R"({"metadata":{"name":"leader"}})"));
  ok(w_.create_as(ci, "pods", "shop", R"({"metadata":{"name":"part","ownerReferences":[{"uid":"1",
      "apiVersion":"x.io/v1","kind":"Db","name":"db","controller":true}]},
      "spec":{"containers":[{"name":"c","image":"i"}]}})"));
  ok(w_.as(ci,
           kit::merge_patch_request({&store::testing::kind("deployments"), "shop", "web"},
                                    R"({"status":{"replicas":1}})", {.subresource = "status"})));
  edit_config(1);
  ok(w_.create_as(ci, "secrets", "shop", R"({"metadata":{"name":"login"}})"));
  user_ = "vic";
  auto shown = [](const json::value& markers) {
    return each(markers, {"/author", "/object/name", "/byPerson"});
  };
  Texts all{"ann web true", "serviceaccount:ci:bot config false", "admin config true"};
  EXPECT_EQ(shown(timeline("programs=true").at("markers")), all);
  EXPECT_EQ(shown(timeline("programs=true").at_pointer("/rows/0/markers")), all);
  EXPECT_EQ(shown(overview("programs=true").at("changes")).at(1), all[1]);
  EXPECT_THAT(shown(timeline().at("markers")), ElementsAre("ann web -", "admin config -"));
}

TEST_F(Summaries, ReachIntoOldChangesButNotIntoAnEarlierNamespace) {
  make("configmaps", "bank", "former");
  open_problem("bank", "former");
  remove("problems", "bank", "former");
  remove("configmaps", "bank", "former");
  ok(w_.remove("namespaces", "", "bank"));
  json::value ending = w_.get("namespaces", "", "bank").object;
  ending.as_object()["spec"] = json::object();
  for (const char* resource : {"serviceaccounts", "configmaps"})
    ok(w_.call(w_.request(wire::Verb::DeleteCollection, resource, "bank", ""), "controllers"));
  ok(w_.update("namespaces", ending, "finalize", "controllers"));
  make("namespaces", "", "bank");
  w_.grant("vic", "bank", "vic", R"({"apiGroups":["*"],"verbs":["list","watch"],
                                    "resources":["configmaps","deployments","problems"]})");
  deploy("bank", "web");
  make("configmaps", "bank", "config");
  uint64_t began = open_problem("bank", "web");
  write_many(70);  // more than a first request reads
  compact_to(report("bank", "web", 1));
  uint64_t ended = remove("problems", "bank", "web");
  make("configmaps", "bank", "new");
  auto bank = [&](const std::string& query) {
    return ask(timeline_route(), "namespace=bank&" + query);
  };
  EXPECT_THAT(each(bank("").at("markers"), {"/object/name"}), ElementsAre("new"));
  EXPECT_THAT(each(bank("older=true").at("markers"), {"/object/name"}), Contains("former"));
  EXPECT_THAT(each(bank("older=true").at("rows"), {"/name"}), Contains("former"));
  user_ = "vic";
  json::value far = bank("older=true");
  EXPECT_THAT(json::serialize(far), Not(HasSubstr("former")));
  EXPECT_THAT(each(far.at_pointer("/rows/0/markers"), {"/object/name"}),
              ElementsAre("web", "config"));
  EXPECT_THAT(each(far.at("trouble"), {"/from/revision", "/to/revision"}),
              ElementsAre(fmt::format("{} {}", began, ended)));
  far = bank(fmt::format("older=true&until={}", began));
  EXPECT_THAT(each(far.at("markers"), {"/object/name"}), ElementsAre("web", "config"));
  EXPECT_THAT(each(far.at("trouble"), {"/to"}), ElementsAre("-"));
}

TEST_F(Summaries, BothSidesOfARestoreAreShown) {
  deploy("shop", "web");
  deploy("shop", "old");
  EXPECT_THAT(workloads(), Contains("old Starting 0 2"));
  uint64_t last = remove("deployments", "shop", "old");
  jump();
  uint64_t base = w_.store().state().committed().last_jump().value();
  ASSERT_GT(base, last);
  uint64_t ready = report("shop", "web", 2);
  EXPECT_THAT(workloads(), ElementsAre("web Ready 2 2"));
  for (uint64_t at : {last, base})
    EXPECT_THAT(workloads(fmt::format("at={}", at)), ElementsAre("web Starting 0 2"));
  EXPECT_EQ(time_at(base), time_at(last));
  EXPECT_THAT(json::serialize(overview(fmt::format("at={}", last + 1))), HasSubstr("restored"));
  EXPECT_EQ(timeline("search=web").at_pointer("/rows/0/spans/0/to/revision"), ready);
  EXPECT_THAT(each(timeline(fmt::format("search=web&until={}", base)).at("rows"), {"/health"}),
              ElementsAre("progressing"));
  compact_to(last);
  EXPECT_EQ(time_at(w_.store().state().committed().compacted().value()), time_at(base + 1));
  EXPECT_THAT(workloads(), ElementsAre("web Ready 2 2"));
}

TEST_F(Summaries, PurgedValuesAreForgotten) {
  deploy("shop", "web");
  open_problem("shop", "web");
  remove("problems", "shop", "web");
  EXPECT_THAT(json::serialize(timeline()), HasSubstr("Crashing"));
  wire::RequestT purge = w_.request(wire::Verb::Purge, "problems", "shop", "web");
  purge.operations[0]->paths = {"spec.reason"};
  ok(w_.call(std::move(purge)));
  ASSERT_TRUE(w_.world.run_until([&] { return w_.store().state().purge_progress().done; }));
  json::value band = timeline();
  EXPECT_THAT(json::serialize(band), Not(HasSubstr("Crashing")));
  EXPECT_THAT(each(band.at_pointer("/rows/0/spans"), {"/health"}), Contains("problem"));
}

TEST_F(Summaries, PrunedValuesAreNamedInANote) {
  store::StoreOptions options;
  options.state.keep_kinds[store::testing::kind("pods").number] = std::chrono::seconds(5);
  store::testing::StoreWorld pruning(1, options);
  asked_ = &pruning;
  groups_ = {"system:masters"};
  std::string then = fmt::format("at={}", ok(pruning.create_pod("lone")));
  ok(pruning.remove("pods", "default", "lone"));
  EXPECT_THAT(workloads(then), ElementsAre("lone Starting 0 1"));
  EXPECT_THAT(overview(then).at("notes").as_array(), IsEmpty());
  pruning.world.run_for(std::chrono::seconds(70));
  pruning.copy_of_tables();
  pruning.restart();
  for (const json::value& answer : {overview(then), ask(timeline_route(), "")})
    EXPECT_THAT(each(answer.at("notes"), {""}), ElementsAre(HasSubstr("of pods were pruned")));
  EXPECT_THAT(overview().at("notes").as_array(), IsEmpty());
}

TEST_F(Summaries, BadQuestionsAreNamed) {
  EXPECT_THAT(json::serialize(overview("part=pods")), HasSubstr("must be workloads or nodes"));
  EXPECT_THAT(json::serialize(overview("at=999999")), HasSubstr("in the future"));
  EXPECT_THAT(json::serialize(timeline("until=2")), HasSubstr("is after"));
  for (const char* text : {"", "[]", R"({"limit":-1})", R"({"search":7})"})
    EXPECT_FALSE(outline::Question::parse(text)) << text;
  EXPECT_EQ(outline::Question::parse(R"({"buckets":0})")->buckets, 1);
}

}  // namespace
}  // namespace kubus::gateway::history
