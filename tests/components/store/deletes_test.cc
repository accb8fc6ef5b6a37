// Tests deletion: at once, with grace periods, and with finalizers.
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "schemas/lib/codec/codec.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::store::testing {
namespace {

TEST(Delete, RemovesAnObjectAtOnce) {
  StoreWorld w;
  Got a = w.create("configmaps", "default", R"({"metadata":{"name":"a"},"data":{"k":"v"}})");
  Got gone = w.remove("configmaps", "default", "a");
  ASSERT_TRUE(gone) << gone.message();
  EXPECT_TRUE(gone.outcome.gone);
  EXPECT_EQ(gone.text("data.k"), "v");
  EXPECT_GT(gone.revision(), a.revision());
  EXPECT_EQ(gone.text("metadata.resourceVersion"), std::to_string(gone.revision()));
  EXPECT_EQ(w.remove("configmaps", "default", "a").code(), Code::kNotFound);
}

TEST(Delete, ChecksPreconditions) {
  StoreWorld w;
  Got a = w.create("configmaps", "default", R"({"metadata":{"name":"a"}})");
  auto request = StoreWorld::request(wire::Verb::Delete, "configmaps", "default", "a");
  request.operations[0]->precondition_uid = "another";
  EXPECT_EQ(w.call(std::move(request)).code(), Code::kConflict);
  request = StoreWorld::request(wire::Verb::Delete, "configmaps", "default", "a");
  request.operations[0]->precondition_revision = a.revision() + 1;
  EXPECT_EQ(w.call(std::move(request)).code(), Code::kConflict);
  request = StoreWorld::request(wire::Verb::Delete, "configmaps", "default", "a");
  request.operations[0]->precondition_uid = a.text("metadata.uid");
  request.operations[0]->precondition_revision = a.revision();
  EXPECT_TRUE(w.call(std::move(request)));
}

Got remove_with_grace(StoreWorld& w, const char* pod, int64_t seconds,
                      const std::string& actor = "admin") {
  auto request = StoreWorld::request(wire::Verb::Delete, "pods", "default", pod);
  request.operations[0]->grace_seconds = seconds;
  return w.call(std::move(request), actor);
}

TEST(Delete, ABoundPodWaitsForItsKubelet) {
  StoreWorld w;
  w.create_node("n1");
  Got pod = w.create_pod("p", "n1");
  ASSERT_TRUE(pod) << pod.message();
  Got first = w.remove("pods", "default", "p");
  ASSERT_TRUE(first) << first.message();
  EXPECT_FALSE(first.outcome.gone);
  EXPECT_EQ(first.at("metadata.deletionGracePeriodSeconds"), 30);
  Got longer = remove_with_grace(w, "p", 60);
  EXPECT_EQ(longer.revision(), first.revision());
  Got shorter = remove_with_grace(w, "p", 5);
  EXPECT_EQ(shorter.at("metadata.deletionGracePeriodSeconds"), 5);
  Got gone = remove_with_grace(w, "p", 0, "kubelet:n1");
  ASSERT_TRUE(gone) << gone.message();
  EXPECT_TRUE(gone.outcome.gone);
  EXPECT_EQ(w.get("pods", "default", "p").code(), Code::kNotFound);
}

TEST(Delete, ARepetitionWithoutAGracePeriodKeepsTheFirst) {
  StoreWorld w;
  w.create_node("n1");
  w.create_pod("p", "n1");
  Got first = remove_with_grace(w, "p", 600);
  ASSERT_TRUE(first) << first.message();
  Got second = w.remove("pods", "default", "p");
  ASSERT_TRUE(second) << second.message();
  EXPECT_EQ(second.at("metadata.deletionGracePeriodSeconds"), 600);
  EXPECT_EQ(second.revision(), first.revision());
}

TEST(Delete, RemovesAnUnboundPodAtOnce) {
  StoreWorld w;
  ASSERT_TRUE(w.create_pod("p"));
  EXPECT_TRUE(w.remove("pods", "default", "p").outcome.gone);
}

TEST(Delete, WaitsForFinalizers) {
  StoreWorld w;
  w.create("configmaps", "default", R"({"metadata":{"name":"a","finalizers":["x.io/f"]}})");
  Got marked = w.remove("configmaps", "default", "a");
  EXPECT_FALSE(marked.outcome.gone);
  EXPECT_NE(marked.text("metadata.deletionTimestamp"), "");
  EXPECT_TRUE(w.get("configmaps", "default", "a"));
  Got last = w.patch("configmaps", "default", "a", R"({"metadata":{"finalizers":null}})");
  ASSERT_TRUE(last) << last.message();
  EXPECT_EQ(w.get("configmaps", "default", "a").code(), Code::kNotFound);
}

TEST(Delete, PropagationIsAFinalizer) {
  StoreWorld w;
  w.create("configmaps", "default", R"({"metadata":{"name":"a"}})");
  auto request = StoreWorld::request(wire::Verb::Delete, "configmaps", "default", "a");
  request.operations[0]->propagation = wire::Propagation::Foreground;
  Got marked = w.call(std::move(request));
  ASSERT_TRUE(marked) << marked.message();
  EXPECT_EQ(marked.at("metadata.finalizers").at(0), "foregroundDeletion");
  request = StoreWorld::request(wire::Verb::Delete, "configmaps", "default", "a");
  request.operations[0]->propagation = wire::Propagation::Background;
  EXPECT_TRUE(w.call(std::move(request)).outcome.gone);
}

TEST(Delete, ANamespaceExistsUntilItIsFinalized) {
  StoreWorld w;
  Got ns = w.create("namespaces", "", R"({"metadata":{"name":"n"}})");
  Got marked = w.remove("namespaces", "", "n");
  ASSERT_TRUE(marked) << marked.message();
  EXPECT_EQ(marked.text("status.phase"), "Terminating");
  Got late = w.create("configmaps", "n", R"({"metadata":{"name":"a"}})");
  EXPECT_EQ(late.code(), Code::kForbidden);
  ASSERT_FALSE(late.status.error().causes.empty());
  EXPECT_EQ(late.status.error().causes[0].reason, "NamespaceTerminating");
  boost::json::value final = marked.object;
  final.at("spec").as_object()["finalizers"] = boost::json::array();
  Got done = w.update("namespaces", final, "finalize");
  ASSERT_TRUE(done) << done.message();
  EXPECT_EQ(w.get("namespaces", "", "n").code(), Code::kNotFound);
}

TEST(DeleteCollection, DeletesSelectedObjects) {
  StoreWorld w;
  for (const char* name : {"a", "b", "c"}) {
    std::string label = name[0] == 'c' ? "no" : "yes";
    w.create("configmaps", "default",
             R"({"metadata":{"name":")" + std::string(name) + R"(","labels":{"x":")" + label +
                 R"("}}})");
  }
  auto request = StoreWorld::request(wire::Verb::DeleteCollection, "configmaps", "default", "");
  request.operations[0]->label_selector = "x=yes";
  Got got = w.call(std::move(request));
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(got.items.size(), 2u);
  EXPECT_EQ(w.list("configmaps", "default", "x").items.size(), 1u);
}

Got delete_maps(StoreWorld& w, uint32_t limit, const std::string& token) {
  auto request = StoreWorld::request(wire::Verb::DeleteCollection, "configmaps", "default", "");
  request.operations[0]->limit = limit;
  request.operations[0]->continue_token = token;
  return w.call(std::move(request));
}

std::string map_named(const std::string& name) {
  return R"({"metadata":{"name":")" + name + R"("}})";
}

TEST(DeleteCollection, ObeysTheLimit) {
  StoreWorld w;
  for (const char* name : {"a", "b", "c"}) w.create("configmaps", "default", map_named(name));
  Got one = delete_maps(w, 1, "");
  ASSERT_TRUE(one) << one.message();
  EXPECT_EQ(one.items.size(), 1u);
  EXPECT_NE(one.outcome.continue_token, "");
  EXPECT_EQ(w.get("configmaps", "default", "a").code(), Code::kNotFound);
  EXPECT_TRUE(w.get("configmaps", "default", "b"));
}

TEST(DeleteCollection, ObeysTheLimitForANodesPods) {
  StoreWorld w;
  w.create_node("n1");
  constexpr uint32_t kLimit = 500;
  for (uint32_t i = 0; i <= kLimit; ++i) w.create_pod("p" + std::to_string(i), "n1");
  auto request = StoreWorld::request(wire::Verb::DeleteCollection, "pods", "default", "");
  request.operations[0]->limit = kLimit;
  request.operations[0]->field_selector = "spec.nodeName=n1";
  Got got = w.call(std::move(request));
  ASSERT_TRUE(got) << got.message();
  EXPECT_NE(got.outcome.continue_token, "");
  size_t all = 0, terminating = 0;
  std::string token;
  do {
    auto list = StoreWorld::request(wire::Verb::List, "pods", "default", "");
    list.operations[0]->field_selector = "spec.nodeName=n1";
    list.operations[0]->continue_token = token;
    Got page = w.call(std::move(list));
    ASSERT_TRUE(page) << page.message();
    all += page.items.size();
    for (const auto& pod : page.items)
      terminating += pod.at("metadata").as_object().contains("deletionTimestamp");
    token = page.outcome.continue_token;
  } while (!token.empty());
  EXPECT_EQ(all, kLimit + 1);
  EXPECT_EQ(terminating, kLimit);
}

// Later pages use the latest state: objects that were deleted meanwhile are no error, new ones
// stay.
TEST(DeleteCollection, ContinuesDuringOtherWrites) {
  StoreWorld w;
  for (const char* name : {"a", "b", "c", "d"}) w.create("configmaps", "default", map_named(name));
  Got first = delete_maps(w, 1, "");
  ASSERT_TRUE(first) << first.message();
  ASSERT_TRUE(w.remove("configmaps", "default", "b"));
  ASSERT_TRUE(w.patch("configmaps", "default", "c", R"({"data":{"k":"new"}})"));
  ASSERT_TRUE(w.create("configmaps", "default", map_named("e")));
  Got rest = delete_maps(w, 0, first.outcome.continue_token);
  ASSERT_TRUE(rest) << rest.message();
  EXPECT_EQ(rest.outcome.continue_token, "");
  ASSERT_EQ(rest.items.size(), 2u);
  EXPECT_EQ(rest.items[0].at("data").at("k"), "new");
  EXPECT_TRUE(w.get("configmaps", "default", "e"));
  EXPECT_EQ(w.get("configmaps", "default", "d").code(), Code::kNotFound);
}

TEST(DeleteCollection, ChecksPreconditions) {
  StoreWorld w;
  for (const char* name : {"a", "b"}) w.create("configmaps", "default", map_named(name));
  auto request = StoreWorld::request(wire::Verb::DeleteCollection, "configmaps", "default", "");
  request.operations[0]->precondition_uid =
      w.get("configmaps", "default", "a").text("metadata.uid");
  EXPECT_EQ(w.call(std::move(request)).code(), Code::kConflict);
  EXPECT_EQ(w.list("configmaps", "default").items.size(), 2u);
}

TEST(DeleteCollection, AtAPastRevisionDeletesWhatStillExists) {
  StoreWorld w;
  w.create("configmaps", "default", map_named("a"));
  Got b = w.create("configmaps", "default", map_named("b"));
  w.remove("configmaps", "default", "a");
  w.create("configmaps", "default", map_named("c"));
  auto request = StoreWorld::request(wire::Verb::DeleteCollection, "configmaps", "default", "");
  request.operations[0]->match = wire::ListMatch::Exact;
  request.operations[0]->revision = b.revision();
  Got got = w.call(std::move(request));
  ASSERT_TRUE(got) << got.message();
  EXPECT_EQ(got.items.size(), 1u);
  EXPECT_TRUE(w.get("configmaps", "default", "c"));
}

TEST(Binding, BindsOnceAndForAll) {
  StoreWorld w;
  w.create_pod("p");
  auto bind = [&](const char* node, const std::string& actor) {
    auto request = StoreWorld::request(wire::Verb::Create, "pods", "default", "p");
    request.operations[0]->subresource = "binding";
    const auto& body = schema::builtin_kind("", "Binding");
    auto bytes = codec::from_value(
        body, {{"metadata", {{"name", "p"}}}, {"target", {{"kind", "Node"}, {"name", node}}}},
        nullptr);
    request.operations[0]->object = *std::move(bytes);
    return w.call(std::move(request), actor);
  };
  Got bound = bind("n1", "scheduler");
  ASSERT_TRUE(bound) << bound.message();
  Got pod = w.get("pods", "default", "p");
  EXPECT_EQ(pod.text("spec.nodeName"), "n1");
  EXPECT_EQ(bind("n2", "scheduler").code(), Code::kConflict);
  EXPECT_EQ(bind("n2", "kubelet:n2").code(), Code::kForbidden);
  // Its node gets the event, and no other node does.
  auto events = StoreWorld::request(wire::Verb::EventsAfter, "pods", "", "");
  events.operations[0]->resource = "";
  events.operations[0]->lane = std::make_unique<wire::LaneT>();
  events.operations[0]->lane->node = "n1";
  Got lane = w.call(std::move(events), "kubelet:n1");
  ASSERT_TRUE(lane) << lane.message();
  EXPECT_EQ(lane.outcome.events.size(), 1u);
  EXPECT_EQ(lane.outcome.head, bound.revision());
}

TEST(Eviction, IsADelete) {
  StoreWorld w;
  w.create_pod("p", "n1");
  auto request = StoreWorld::request(wire::Verb::Create, "pods", "default", "p");
  request.operations[0]->subresource = "eviction";
  const auto& body = schema::builtin_kind("policy", "Eviction");
  request.operations[0]->object =
      *codec::from_value(body, {{"metadata", {{"name", "p"}}}}, nullptr);
  Got got = w.call(std::move(request));
  ASSERT_TRUE(got) << got.message();
  EXPECT_NE(w.get("pods", "default", "p").text("metadata.deletionTimestamp"), "");
}

Got evict(StoreWorld& w, const char* pod, const boost::json::value& options) {
  auto request = StoreWorld::request(wire::Verb::Create, "pods", "default", pod);
  request.operations[0]->subresource = "eviction";
  const auto& body = schema::builtin_kind("policy", "Eviction");
  request.operations[0]->object = *codec::from_value(
      body, {{"metadata", {{"name", pod}}}, {"deleteOptions", options}}, nullptr);
  return w.call(std::move(request));
}

TEST(Eviction, ObeysTheDeleteOptions) {
  StoreWorld w;
  Got pod = w.create_pod("p", "n1");
  EXPECT_EQ(evict(w, "p", {{"preconditions", {{"uid", "another"}}}}).code(), Code::kConflict);
  EXPECT_EQ(evict(w, "p", {{"preconditions", {{"resourceVersion", "1"}}}}).code(), Code::kConflict);
  Got dry = evict(w, "p", {{"dryRun", boost::json::array{"All"}}});
  ASSERT_TRUE(dry) << dry.message();
  Got now = w.get("pods", "default", "p");
  EXPECT_EQ(now.text("metadata.resourceVersion"), pod.text("metadata.resourceVersion"));
  EXPECT_EQ(now.text("metadata.deletionTimestamp"), "");
}

TEST(Eviction, MarksThePodAsDisrupted) {
  StoreWorld w;
  w.create_pod("p", "n1");
  w.create_pod("q", "n1");
  ASSERT_TRUE(evict(w, "p", boost::json::object()));
  ASSERT_TRUE(w.remove("pods", "default", "q"));
  Got evicted = w.get("pods", "default", "p");
  EXPECT_NE(evicted.text("metadata.deletionTimestamp"), "");
  boost::json::value last = evicted.at("status.conditions").as_array().back();
  EXPECT_EQ(last.at("type"), "DisruptionTarget");
  EXPECT_EQ(last.at("status"), "True");
  EXPECT_EQ(last.at("reason"), "EvictionByEvictionAPI");
  EXPECT_NE(w.get("pods", "default", "q").at("status.conditions"), evicted.at("status.conditions"));
}

TEST(Eviction, OrphansDependentsOnRequest) {
  StoreWorld w;
  auto finalizers_after = [&](const char* pod, const boost::json::value& options) {
    w.create_pod(pod, "n1");
    Got evicted = evict(w, pod, options);
    EXPECT_TRUE(evicted) << evicted.message();
    return w.get("pods", "default", pod).at("metadata.finalizers");
  };
  const boost::json::value kOrphan = boost::json::array{"orphan"};
  EXPECT_EQ(finalizers_after("p", {{"orphanDependents", true}}), kOrphan);
  EXPECT_EQ(finalizers_after("q", {{"propagationPolicy", "Orphan"}}), kOrphan);
  w.create_pod("r", "n1");
  EXPECT_EQ(evict(w, "r", {{"propagationPolicy", "Some"}}).code(), Code::kBadRequest);
}

TEST(KubernetesEvents, AreDeletedAfterTheirTtl) {
  StoreOptions options;
  options.maintenance.event_ttl = std::chrono::minutes(10);
  options.maintenance.max_events = 3;
  StoreWorld w(1, options);
  auto event = [&](int i) {
    return w.create("events", "default",
                    R"({"metadata":{"name":"e)" + std::to_string(i) +
                        R"("},"involvedObject":{"namespace":"default"}})");
  };
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(event(i));
  w.world.run_for(std::chrono::seconds(30));
  Got some = w.list("events", "default");
  ASSERT_EQ(some.items.size(), 3u);
  EXPECT_EQ(some.items[0].at("metadata").at("name"), "e5");
  w.world.run_for(std::chrono::minutes(11));
  EXPECT_EQ(w.list("events", "default").items.size(), 0u);
}

TEST(KubernetesEvents, AFinalizerDelaysADeleteButNotTheExpiry) {
  StoreWorld w;
  ASSERT_TRUE(w.create("events", "default", R"({"involvedObject":{"namespace":"default"},
      "metadata":{"name":"held","finalizers":["example.com/hold"]}})"));
  ASSERT_TRUE(w.remove("events", "default", "held"));
  EXPECT_TRUE(w.get("events", "default", "held"));
  w.world.run_for(std::chrono::minutes(30));
  ASSERT_TRUE(w.create("events", "default", R"({"involvedObject":{"namespace":"default"},
      "metadata":{"name":"later"}})"));
  w.world.run_for(std::chrono::minutes(61));
  EXPECT_EQ(w.list("events", "default").items.size(), 0u);
}

TEST(KubernetesEvents, ARefusedExpiryIsRepeated) {
  StoreWorld w;
  ASSERT_TRUE(w.create("events", "default", R"({"involvedObject":{"namespace":"default"},
      "metadata":{"name":"old"}})"));
  w.world.run_for(std::chrono::minutes(59));
  w.tables().set_failure("disk failure");
  ASSERT_TRUE(w.create_node("n1"));  // its write to the tables fails
  w.world.run_for(std::chrono::minutes(2));
  ASSERT_TRUE(w.get("events", "default", "old"));
  w.tables().set_failure("");
  w.world.run_for(std::chrono::minutes(2));
  EXPECT_EQ(w.get("events", "default", "old").code(), Code::kNotFound);
}

TEST(KubernetesEvents, StayNearTheirLimitWhileTheyKeepComing) {
  StoreOptions options;
  options.maintenance.max_events = 100;
  StoreWorld w(1, options);
  uint64_t most = 0;
  for (int i = 0; i < 4500; ++i) {
    ASSERT_TRUE(w.create("events", "default",
                         R"({"metadata":{"name":"e)" + std::to_string(i) +
                             R"("},"involvedObject":{"namespace":"default"}})"));
    w.world.run_for(std::chrono::milliseconds(1));
    if (i >= 3000) most = std::max(most, w.store().state().committed().count(kind("events"), {}));
  }
  EXPECT_LE(most, 300U);
}

TEST(KubernetesEvents, AreDeletedLaterWhileMuchIsWritten) {
  StoreOptions options;
  options.maintenance.max_events = 1000;
  StoreWorld w(1, options);
  auto write = [&](int from, int to) {
    for (int i = from; i < to; ++i) {
      ASSERT_TRUE(w.create("events", "default",
                           R"({"metadata":{"name":"e)" + std::to_string(i) +
                               R"("},"involvedObject":{"namespace":"default"}})"));
    }
  };
  auto exists = [&](int i) { return bool(w.get("events", "default", "e" + std::to_string(i))); };
  write(0, 1500);
  w.world.run_for(std::chrono::seconds(4));
  EXPECT_TRUE(exists(0));
  write(1500, 3000);
  w.world.run_for(std::chrono::seconds(5));
  EXPECT_FALSE(exists(0)) << "up to twice as many are kept";
  w.world.run_for(std::chrono::minutes(1));
  EXPECT_FALSE(exists(1999));
  EXPECT_TRUE(exists(2000));
}

}  // namespace
}  // namespace kubus::store::testing
