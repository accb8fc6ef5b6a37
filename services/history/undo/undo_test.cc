#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "services/history/undo/revert.h"
#include "services/history/undo/step.h"
#include "services/history/undo/volumes.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;

const schema::KindInfo& kind(const char* group, const char* resource) {
  return schema::builtin_kind(group, resource);
}

json::value deployment(int replicas, const std::string& image) {
  return json::parse(
      R"({"metadata":{"name":"web","uid":"u1","resourceVersion":"7"},"spec":{"replicas":)" +
      std::to_string(replicas) + R"(,"template":{"spec":{"containers":[{"name":"c","image":")" +
      image + R"("}]}}},"status":{"replicas":1}})");
}

undo::ChangedObject changed(json::value before, json::value after, json::value now) {
  return {{&kind("apps", "deployments"), "default", "web"},
          std::move(before),
          std::move(after),
          std::move(now)};
}

TEST(Undo, RestoresOnlyTheChangedFields) {
  json::value now = deployment(2, "bad");
  now.at("metadata").as_object()["labels"] = {{"since", "then"}};
  undo::UndoStep step = undo::plan_step(changed(deployment(2, "good"), deployment(2, "bad"), now));
  EXPECT_EQ(step.action, undo::UndoStep::Action::kPatch);
  EXPECT_EQ(step.revision, Revision(7));
  EXPECT_TRUE(step.conflicts.empty());
  EXPECT_EQ(step.body,
            json::parse(
                R"({"spec":{"template":{"spec":{"containers":[{"name":"c","image":"good"}]}}}})"));
  EXPECT_EQ(describe(step.changes),
            "  spec.template.spec.containers[name=c].image: \"bad\" → \"good\"\n");
}

TEST(Undo, KeepsFieldsThatSomebodyChangedLater) {
  undo::UndoStep step =
      undo::plan_step(changed(deployment(2, "a"), deployment(3, "a"), deployment(5, "a")));
  EXPECT_EQ(step.conflicts, std::vector<std::string>{"spec.replicas"});
}

TEST(Undo, ALaterApplyOfOtherFieldsIsNoConflict) {
  auto applied = [](int replicas, const char* image) {
    json::value out = deployment(replicas, image);
    const json::object manifest{{"spec", out.at("spec")}};
    out.at("metadata").as_object()["annotations"] = {
        {"kubectl.kubernetes.io/last-applied-configuration", json::serialize(manifest) + "\n"}};
    return out;
  };
  undo::UndoStep step =
      undo::plan_step(changed(applied(2, "good"), applied(2, "bad"), applied(5, "bad")));
  EXPECT_EQ(step.conflicts, std::vector<std::string>());
  EXPECT_EQ(step.body.at("metadata").at("annotations"),
            applied(5, "good").at("metadata").at("annotations"));
  step = undo::plan_step(changed(applied(2, "good"), applied(2, "bad"), applied(2, "worse")));
  EXPECT_EQ(step.conflicts,
            std::vector<std::string>{"spec.template.spec.containers[name=c].image"});
}

TEST(Undo, DeletesCreatedObjectsAndRecreatesDeletedOnes) {
  EXPECT_EQ(undo::plan_step(changed({}, deployment(1, "a"), deployment(2, "a"))).action,
            undo::UndoStep::Action::kDelete);
  EXPECT_EQ(undo::plan_step(changed({}, deployment(1, "a"), {})).action,
            undo::UndoStep::Action::kNothing);
  undo::UndoStep made = undo::plan_step(changed(deployment(1, "a"), {}, {}));
  EXPECT_EQ(made.action, undo::UndoStep::Action::kCreate);
  EXPECT_FALSE(made.body.as_object().contains("status"));
  EXPECT_FALSE(made.body.at("metadata").as_object().contains("uid"));
}

TEST(Undo, LeavesStatusAlone) {
  json::value other = deployment(1, "a");
  other.at("status").as_object()["replicas"] = 9;
  EXPECT_EQ(undo::plan_step(changed(deployment(1, "a"), other, other)).action,
            undo::UndoStep::Action::kNothing);
}

TEST(Undo, SkipsTerminatingObjects) {
  json::value going = deployment(1, "a");
  going.at("metadata").as_object()["deletionTimestamp"] = "2026-11-23T05:00:00Z";
  EXPECT_EQ(undo::plan_step(changed(deployment(1, "a"), going, going)).action,
            undo::UndoStep::Action::kNothing);
  json::value other = deployment(1, "a");
  other.at("metadata").as_object()["uid"] = "u2";
  EXPECT_EQ(undo::plan_step(changed(deployment(1, "a"), deployment(2, "a"), other)).action,
            undo::UndoStep::Action::kNothing);
}

TEST(Undo, RecreatesObjectsThatTheRequestTerminated) {
  json::value leaving = deployment(1, "a");
  leaving.at("metadata").as_object()["deletionTimestamp"] = "2026-01-01T00:00:00Z";
  EXPECT_EQ(undo::plan_step(changed(deployment(1, "a"), leaving, {})).action,
            undo::UndoStep::Action::kCreate);
}

TEST(Undo, SkipsObjectsThatComeWithTheirNamespace) {
  auto made = [](const char* resource, const char* ns, const char* name) {
    undo::UndoStep step;
    step.action = undo::UndoStep::Action::kCreate;
    step.key = {&kind("", resource), ns, name};
    return step;
  };
  auto steps = undo::ordered(
      {made("serviceaccounts", "box", "default"), made("configmaps", "box", "own"),
       made("configmaps", "other", "kube-root-ca.crt"), made("namespaces", "", "box")});
  ASSERT_EQ(steps.size(), 4u);
  EXPECT_EQ(steps[0].key.name, "box");
  EXPECT_EQ(steps[3].key.name, "default");
  EXPECT_EQ(steps[3].action, undo::UndoStep::Action::kNothing);
  EXPECT_EQ(steps[2].action, undo::UndoStep::Action::kCreate);
}

TEST(Undo, OrdersStepsByDependency) {
  auto step = [](undo::UndoStep::Action action, const char* resource, const char* ns,
                 const char* name) {
    undo::UndoStep s;
    s.action = action;
    s.key = {&kind("", resource), ns, name};
    return s;
  };
  using Action = undo::UndoStep::Action;
  auto made = undo::ordered({step(Action::kCreate, "configmaps", "shop", "a"),
                             step(Action::kCreate, "namespaces", "", "shop")});
  EXPECT_EQ(made[0].key.name, "shop");
  auto gone = undo::ordered({step(Action::kDelete, "namespaces", "", "shop"),
                             step(Action::kDelete, "configmaps", "other", "b"),
                             step(Action::kDelete, "configmaps", "shop", "a")});
  EXPECT_EQ(gone[0].key.name, "b");
  EXPECT_EQ(gone[1].key.name, "shop");
  EXPECT_EQ(gone[2].action, Action::kNothing);
}

TEST(Undo, DoesNotAdmitARemovedMachineAgain) {
  auto deleted = [](const char* group, const char* resource, const char* name) {
    return undo::plan_step({{&kind(group, resource), "", name}, json::object(), nullptr, nullptr});
  };
  auto steps =
      undo::ordered({deleted("", "nodes", "a"), deleted("kubus.io", "nodecredentials", "a"),
                     deleted("", "nodes", "b")});
  EXPECT_EQ(steps[0].key.name, "b");
  EXPECT_EQ(steps[0].action, undo::UndoStep::Action::kCreate);
  EXPECT_TRUE(steps[1].lost && steps[2].lost);
}

// Fields of a Pod template's containers, told apart by name.
json::value containers(std::initializer_list<std::pair<const char*, const char*>> list) {
  json::array items;
  for (const auto& [name, image] : list)
    items.push_back(json::object{{"name", name}, {"image", image}});
  return json::object{{"metadata", {{"name", "p"}}}, {"spec", {{"containers", items}}}};
}

TEST(Revert, MatchesListItemsByTheirKeys) {
  const schema::TypeInfo& pod = *kind("", "pods").type;
  // Somebody changed b and added c since; only a is taken back.
  Reverted r =
      revert(pod, containers({{"a", "1"}, {"b", "1"}}), containers({{"a", "2"}, {"b", "1"}}),
             containers({{"a", "2"}, {"b", "9"}, {"c", "1"}}));
  EXPECT_TRUE(r.conflicts.empty());
  EXPECT_EQ(r.value, containers({{"a", "1"}, {"b", "9"}, {"c", "1"}}));
  // What was added goes, what was taken out comes back in its place.
  r = revert(pod, containers({{"x", "1"}, {"a", "1"}}), containers({{"a", "1"}, {"b", "1"}}),
             containers({{"a", "1"}, {"b", "1"}}));
  EXPECT_EQ(r.value, containers({{"x", "1"}, {"a", "1"}}));
  // What was added and then changed is a conflict that names it.
  r = revert(pod, containers({{"a", "1"}}), containers({{"a", "1"}, {"b", "1"}}),
             containers({{"a", "7"}, {"b", "2"}}));
  EXPECT_EQ(r.conflicts, std::vector<std::string>{"spec.containers[name=b]"});
  r = revert(pod, containers({{"a", "1"}}), containers({{"a", "2"}}), containers({{"a", "3"}}));
  EXPECT_EQ(r.conflicts, std::vector<std::string>{"spec.containers[name=a].image"});
}

TEST(Revert, RemovesTheEntriesOfNewMaps) {
  const schema::TypeInfo& pod = *kind("", "pods").type;
  auto labels = [](json::value v) {
    return json::object{{"metadata", {{"labels", std::move(v)}}}};
  };
  json::value none = json::object{{"metadata", json::object()}};
  Reverted r = revert(pod, none, labels({{"a", "1"}}), labels({{"a", "1"}, {"b", "2"}}));
  EXPECT_EQ(r.value, labels({{"b", "2"}}));
  r = revert(pod, none, labels({{"a", "1"}}), labels({{"a", "1"}}));
  EXPECT_EQ(r.value, none);
  EXPECT_EQ(merge_patch({{"a", 1}, {"b", {{"c", 1}, {"d", 2}}}}, {{"b", {{"c", 1}, {"d", 3}}}}),
            json::parse(R"({"a":null,"b":{"d":3}})"));
}

TEST(UndoStep, ThePatchOfTheNewestVersionHasNoFieldOfTheServer) {
  json::value before =
      json::parse(R"({"metadata":{"uid":"u","resourceVersion":"7"},"data":{"a":"1"}})");
  json::value after = json::parse(
      R"({"metadata":{"uid":"u","resourceVersion":"8","labels":{"l":"1"}},"data":{"a":"2"}})");
  undo::UndoStep step =
      undo::plan_step({{&kind("", "configmaps"), "n", "c"}, before, after, after});
  EXPECT_EQ(step.body, json::parse(R"({"metadata":{"labels":null},"data":{"a":"1"}})"));
}

TEST(UndoStep, AJobReturnsWithoutItsFormerUid) {
  json::value job = json::parse(R"({"metadata":{"name":"j"},"spec":{"selector":{},
    "template":{"metadata":{"labels":{"a":"b","controller-uid":"u"}}}}})");
  undo::UndoStep step =
      undo::plan_step({{&kind("batch", "jobs"), "n", "j"}, job, nullptr, nullptr});
  EXPECT_EQ(step.body.at("spec"), json::parse(R"({"template":{"metadata":{"labels":{"a":"b"}}}})"));
}

TEST(UndoStep, AClaimGetsItsRetainedVolumeOrItsDataIsLost) {
  undo::UndoStep claim = undo::plan_step({{&kind("", "persistentvolumeclaims"), "n", "c"},
                                          json::parse(R"({"spec":{"volumeName":"v"}})"),
                                          nullptr,
                                          nullptr});
  ObjectKey key{&kind("", "persistentvolumes"), "", "v"};
  json::value retained =
      json::parse(R"({"spec":{"claimRef":{"namespace":"n","name":"c","uid":"u"}}})");
  EXPECT_EQ(undo::plan_binding(key, retained, &claim).action, undo::UndoStep::Action::kPatch);
  EXPECT_FALSE(claim.lost);
  EXPECT_EQ(undo::plan_binding(key, nullptr, &claim).action, undo::UndoStep::Action::kNothing);
  EXPECT_TRUE(claim.lost);
  EXPECT_EQ(claim.body, json::parse(R"({"spec":{}})"));
}

}  // namespace
}  // namespace kubus::inquiry
