#include "services/history/inquiry/people.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

#include "schemas/bus/event_generated.h"
#include "services/history/inquiry/event_sentence.h"
#include "services/history/inquiry/points.h"

namespace kubus::inquiry {
namespace {

struct People : ::testing::Test {
  People() {
    e.type = wire::EventType::Modified;
    e.group = "apps";
    e.resource = "deployments";
    e.namespace_ = "shop";
    e.name = "web";
    e.actor = "controllers";
  }
  kit::EventView event() const {
    flatbuffers::FlatBufferBuilder b;
    b.Finish(wire::CreateEvent(b, &e));
    return kit::EventView::from(Payload::copy_of({b.GetBufferPointer(), b.GetSize()}),
                                schema::builtin_registry())
        .value();
  }
  wire::EventT e;
};

TEST_F(People, ReadSentencesForCommonChanges) {
  e.user = "ann";
  auto said = [&](std::vector<FieldChange> changes) {
    rank_changes(&changes);
    return event_sentence(event(), changes, {.has_old_values = true}).plain();
  };
  const std::string web = "spec.template.spec.containers[name=web].";
  EXPECT_EQ(said({{"spec.replicas", 1, 2}}), "ann scaled deployment/web from 1 to 2 replicas");
  EXPECT_EQ(
      said(
          {{"metadata.labels.a", {}, "b"}, {"spec.replicas", 1, 2}, {web + "image", "a:1", "a:2"}}),
      "ann changed deployment/web: image a:1 → a:2, replicas 1 → 2, labels.a (none) → b");
  EXPECT_EQ(said({{web + "env[name=A].name", {}, "A"}, {web + "env[name=A].value", {}, "\x1b"}})
                .find('\x1b'),
            std::string::npos);
  EXPECT_EQ(said({{web + "env[name=A].name", {}, "A"}, {web + "env[name=A].value", {}, "1"}}),
            "ann changed deployment/web: env A (none) → 1");
  EXPECT_EQ(
      said({{"spec.template.metadata.annotations[kubectl.kubernetes.io/restartedAt]", {}, "t"}}),
      "ann restarted deployment/web");
  EXPECT_EQ(said({{web + "image", "r.io/x/a:1", "r.io/x/a:2"}}),
            "ann changed deployment/web: image a:1 → a:2");
  EXPECT_EQ(said({{web + "image", "r.io/a:1", "s.io/a:1"}}),
            "ann changed deployment/web: image r.io/a:1 → s.io/a:1");
  e.user = "";
  EXPECT_EQ(said({{"metadata.annotations[deployment.kubernetes.io/revision]", "1", "2"}}),
            "deployment/web began rollout 2");
  e.group = "";
  e.resource = "pods";
  e.actor = "scheduler";
  EXPECT_EQ(said({{"spec.nodeName", {}, "n1"},
                  {"status.conditions[type=PodScheduled].status", {}, "True"}}),
            "scheduler assigned pod/web to n1");
  EXPECT_EQ(said({{"status.conditions[type=Ready].status", "False", "True"}}), "pod/web is ready");
  EXPECT_EQ(said({{"status.conditions[type=Ready].status", "True", "False"},
                  {"status.containerStatuses[0].state.terminated.exitCode", {}, 3}}),
            "pod/web crashed with exit code 3");
}

TEST_F(People, ReadOfEachCrashOnce) {
  e.group = "";
  e.resource = "pods";
  auto crashed = [&](const std::vector<FieldChange>& changes) {
    return event_sentence(event(), changes, {.has_old_values = true}).plain().ends_with("code 1");
  };
  const std::string now = "status.containerStatuses[0].state.terminated.",
                    last = "status.containerStatuses[0].lastState.terminated.",
                    other = "status.containerStatuses[1].lastState.terminated.";
  const FieldChange b_returns{now + "containerID", {}, "b"}, code{now + "exitCode", {}, 1};
  EXPECT_TRUE(crashed({b_returns, code}));
  // The kubelet moves a run between the two states, in both directions.
  EXPECT_FALSE(crashed({b_returns, code, {last + "containerID", "b", "a"}}));
  std::vector<FieldChange> moved{
      {now + "containerID", "b", {}}, {last + "containerID", {}, "b"}, {last + "exitCode", {}, 1}};
  EXPECT_FALSE(crashed(moved));
  moved.push_back({other + "containerID", {}, "x"});
  EXPECT_TRUE(crashed(moved));
  moved.pop_back();
  moved.front().after = "c";
  EXPECT_TRUE(crashed(moved));
}

TEST_F(People, ReadTheFieldThatTheyAskedFor) {
  e.group = "";
  e.resource = "pods";
  auto said = [&](const std::string& path) {
    std::vector<std::string> preferred{path};
    std::vector<FieldChange> changes{{"status.conditions[type=Ready].status", "False", "True"},
                                     {"status.podIP", {}, "10.0.0.7"},
                                     {"status.startTime", {}, "noon"}};
    rank_changes(&changes, preferred);
    return event_sentence(event(), changes, {.has_old_values = true, .preferred = preferred})
        .plain();
  };
  EXPECT_NE(said("status.podIP").find("podIP (none) → 10.0.0.7"), std::string::npos);
  EXPECT_NE(said("status.startTime").find("noon"), std::string::npos);
  EXPECT_EQ(said("status"), "pod/web is ready");
}

TEST_F(People, AreNotToldOfACustomKindEventAsOfAReport) {
  schema::KindInfo kind = schema::builtin_kind("", "events");
  EXPECT_TRUE(is_event_kind(&kind));
  kind.group = "calendar.example.com";
  EXPECT_FALSE(is_event_kind(&kind));
}

TEST_F(People, AreToldFromProgramsAndComponents) {
  EXPECT_EQ(author_of("gateway", "bob"), Author::kPerson);
  EXPECT_EQ(author_of("admin", ""), Author::kPerson);
  EXPECT_EQ(author_of("gateway", "system:serviceaccount:shop:ci"), Author::kProgram);
  EXPECT_EQ(author_of("user:shipper", ""), Author::kProgram);
  EXPECT_EQ(author_of("gateway", "system:node:n1"), Author::kSystem);
  for (const char* actor : {"gateway", "store", "controllers", "kubelet:n1", ""})
    EXPECT_EQ(author_of(actor, ""), Author::kSystem) << actor;
  EXPECT_EQ(author_name("gateway", "bob\x1b"), "bob\\u001b");
  EXPECT_EQ(author_name("gateway", "system:serviceaccount:shop:ci"), "serviceaccount:shop:ci");
  EXPECT_EQ(author_name("kubelet:n1", ""), "kubelet:n1");
}

TEST_F(People, CanTypeTheNames) {
  EXPECT_EQ(typed_name(event(), "shop"), "deployment/web");
  EXPECT_EQ(typed_name(event(), "default"), "deployment/web -n shop");
  const schema::Registry& kinds = schema::builtin_registry();
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (!kind->stored) continue;
    std::string name = typed_name(*kind, "x");
    EXPECT_EQ(kinds.by_user_word(name.substr(0, name.find('/'))), kind) << name;
  }
}

TEST_F(People, ReadShortTimes) {
  ::setenv("TZ", "TEST-2", 1);
  ::tzset();
  constexpr int64_t kSecond = 1'000'000'000, kHour = 3600 * kSecond;
  EXPECT_EQ(short_time(kHour + kSecond, 21 * kHour), "03:00:01");
  EXPECT_EQ(short_time(kHour, 22 * kHour), "1970-01-01 03:00:00");
  for (const char* shown : {"03:00:00", "03:00", "1970-01-01 03:00:00"})
    EXPECT_EQ(parse_point("--at", shown, 22 * kHour)->time_ns, kHour + kSecond - 1) << shown;
  EXPECT_FALSE(parse_point("--at", "25:00", kHour));
  EXPECT_EQ(time_ago(kHour, 0), "just now");
  EXPECT_EQ(time_ago(0, 119 * kSecond), "119 seconds ago");
  EXPECT_EQ(time_ago(0, 120 * kSecond), "2 minutes ago");
  EXPECT_EQ(time_ago(0, 72 * kHour), "3 days ago");
}

TEST_F(People, MakeNoRoutineChanges) {
  e.changed = {"status.replicas", "status.conditions[type=Available].status"};
  EXPECT_EQ(routine_of(event()), Routine::kStatus);
  e.user = "bob";
  EXPECT_FALSE(is_routine(event()));
  e.user = "";
  e.changed.emplace_back("…");
  EXPECT_FALSE(is_routine(event()));
  e.subresource = "status";
  EXPECT_TRUE(is_routine(event()));
  e.changed = {"spec.replicas", "status.replicas"};
  EXPECT_FALSE(is_routine(event()));

  e.group = "coordination.k8s.io";
  e.resource = "leases";
  e.changed = {"spec.renewTime"};
  EXPECT_EQ(routine_of(event()), Routine::kLeaseRenewal);
  e.changed.emplace_back("spec.holderIdentity");
  EXPECT_FALSE(is_routine(event()));

  e.group = "kubus.io";
  e.resource = "logins";
  e.changed = {"spec.time"};
  EXPECT_TRUE(is_routine(event()));
  e.changed.emplace_back("spec.groups");
  EXPECT_FALSE(is_routine(event()));
}

}  // namespace
}  // namespace kubus::inquiry
