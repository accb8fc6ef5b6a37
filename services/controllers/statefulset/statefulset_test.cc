// StatefulSets on a simulated bus.
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <set>

#include "schemas/lib/codec/codec.h"
#include "services/controllers/owners.h"
#include "services/controllers/testing/workloads.h"
#include "services/controllers/values.h"

namespace kubus::controllers {
namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::Workloads;

constexpr const char* kSets = "statefulsets";
constexpr const char* kParallelPods = R"("podManagementPolicy":"Parallel",)";
constexpr const char* kClaims =
    R"("volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"accessModes":)"
    R"(["ReadWriteOnce"]}}])";

struct StatefulSets : ::testing::Test {
  void replicas(int n) {
    w.edit(kSets, "db", [&](json::object& o) { o["spec"].as_object()["replicas"] = n; });
  }
  json::object status() {
    json::value set = w.get(kSets, "db");
    return object_in(set.as_object(), "status");
  }
  // "db-0=one db-1=two": the Pods with their images.
  std::string pods() {
    std::string out;
    for (const Object& pod : w.all("pods")) {
      json::value v = codec::to_value(pod.kind(), pod.bytes());
      out += (out.empty() ? "" : " ") + std::string(pod.name()) + "=" +
             std::string(v.at("spec").at("containers").at(0).at("image").as_string());
    }
    return out;
  }
  std::string names(std::string_view resource) {
    std::string out;
    for (const Object& o : w.all(resource)) out += (out.empty() ? "" : " ") + std::string(o.name());
    return out;
  }

  Workloads w{1, {"statefulset", "gc"}};
};

TEST_F(StatefulSets, CreatePodsInOrderWithStableIdentities) {
  w.create(kSets, "db", R"("replicas":3,"serviceName":"peers")");
  bool in_order = true;
  w.c.world.run_until(
      [&] {
        std::vector<Object> pods = w.all("pods");
        for (size_t i = 0; i + 1 < pods.size(); ++i) {
          in_order &= pods[i].field("status.phase").value_or("") == "Running";
        }
        return false;
      },
      seconds(3));
  EXPECT_TRUE(in_order);
  EXPECT_EQ(pods(), "db-0=one db-1=one db-2=one");
  json::value pod = w.get("pods", "db-1");
  EXPECT_EQ(pod.at("spec").at("hostname"), "db-1");
  EXPECT_EQ(pod.at("spec").at("subdomain"), "peers");
  const json::object& labels = pod.at("metadata").at("labels").as_object();
  EXPECT_EQ(text_in(labels, "app"), "db");
  EXPECT_EQ(text_in(labels, "apps.kubernetes.io/pod-index"), "1");
  EXPECT_EQ(text_in(labels, "statefulset.kubernetes.io/pod-name"), "db-1");
  EXPECT_EQ(text_in(labels, "controller-revision-hash"), text_in(status(), "updateRevision"));
  for (const char* field :
       {"replicas", "readyReplicas", "availableReplicas", "currentReplicas", "updatedReplicas"}) {
    EXPECT_EQ(int_in(status(), field), 3) << field;
  }
}

TEST_F(StatefulSets, StartManyPodsInFewRequests) {
  w.run(seconds(1));
  size_t before = w.c.store.writes().size();
  w.create(kSets, "db", kParallelPods + std::string(R"("replicas":100)"));
  w.run(seconds(2));
  EXPECT_EQ(w.pods(true), 100u);
  size_t requests = 0;
  for (size_t i = before; i < w.c.store.writes().size(); ++i)
    requests += w.c.store.writes()[i].operations[0]->resource == "pods";
  EXPECT_LE(requests, 4u);
  EXPECT_EQ(int_in(status(), "readyReplicas"), 100);
}

TEST_F(StatefulSets, UpdateInReverseOrderAndRollBack) {
  w.create(kSets, "db", R"("replicas":3)");
  w.run();
  std::string first(text_in(status(), "currentRevision"));
  w.least_ready = 2;
  w.set_image(kSets, "db", "two");
  w.c.world.run_until([&] { return pods().find("two") != std::string::npos; }, seconds(5));
  EXPECT_EQ(pods(), "db-0=one db-1=one db-2=two");
  EXPECT_EQ(text_in(status(), "currentRevision"), first);
  w.run();
  EXPECT_EQ(pods(), "db-0=two db-1=two db-2=two");
  EXPECT_EQ(text_in(status(), "currentRevision"), text_in(status(), "updateRevision"));
  EXPECT_NE(text_in(status(), "currentRevision"), first);
  w.set_image(kSets, "db", "one");
  w.run();
  EXPECT_EQ(pods(), "db-0=one db-1=one db-2=one");
  EXPECT_EQ(text_in(status(), "currentRevision"), first);
  EXPECT_EQ(w.all("controllerrevisions").size(), 2u);
  EXPECT_TRUE(w.violations.empty()) << w.violations.front();
}

TEST_F(StatefulSets, ARepairedTemplateReplacesPodsThatNeverStarted) {
  w.create(kSets, "db", R"("replicas":2)", "bad");
  w.run();
  EXPECT_EQ(pods(), "db-0=bad");
  w.set_image(kSets, "db", "one");
  w.run();
  EXPECT_EQ(pods(), "db-0=one db-1=one");
}

TEST_F(StatefulSets, KeepClaims) {
  w.create(kSets, "db", std::string(R"("replicas":2,)") + kClaims);
  w.run();
  EXPECT_EQ(names("persistentvolumeclaims"), "data-db-0 data-db-1");
  json::value volume = w.get("pods", "db-1").at("spec").at("volumes").at(0);
  EXPECT_EQ(volume.at("persistentVolumeClaim").at("claimName"), "data-db-1");
  Object claim = w.all("persistentvolumeclaims").front();
  EXPECT_EQ(claim.label("app"), "db");
  replicas(0);
  w.run();
  EXPECT_EQ(pods(), "");
  EXPECT_EQ(names("persistentvolumeclaims"), "data-db-0 data-db-1");
  replicas(1);
  w.run();
  EXPECT_EQ(pods(), "db-0=one");
  EXPECT_EQ(w.all("persistentvolumeclaims").front().uid(), claim.uid());
}

TEST_F(StatefulSets, DeleteClaimsByTheRetentionPolicy) {
  w.create(kSets, "db",
           std::string(R"("persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete",)"
                       R"("whenDeleted":"Delete"},"replicas":3,)") +
               kClaims);
  w.run();
  Object set = w.all(kSets).front();
  for (const Object& claim : w.all("persistentvolumeclaims"))
    EXPECT_EQ(controller_of(claim).uid, set.uid());
  replicas(1);
  w.run(seconds(10));
  EXPECT_EQ(names("persistentvolumeclaims"), "data-db-0");
  replicas(2);
  w.run(seconds(10));
  EXPECT_EQ(pods(), "db-0=one db-1=one");
  EXPECT_EQ(names("persistentvolumeclaims"), "data-db-0 data-db-1");
  w.c.store.erase(set.key());
  w.run(seconds(60));
  EXPECT_EQ(names("pods") + names("persistentvolumeclaims"), "");
}

TEST_F(StatefulSets, ReplaceFailedPodsWithTheSameName) {
  w.create(kSets, "db", R"("replicas":2)");
  w.run();
  std::string uid(w.all("pods")[0].uid());
  w.edit("pods", "db-0", [](json::object& o) { o["status"].as_object()["phase"] = "Failed"; });
  w.run();
  EXPECT_EQ(w.pods(true), 2u);
  EXPECT_NE(w.all("pods")[0].uid(), uid);
}

TEST_F(StatefulSets, AdoptWhatAnEarlierSetLeft) {
  w.create(kSets, "db", R"("replicas":2)");
  w.run();
  std::string uid(w.all("pods")[0].uid());
  auto orphan = [](json::object& o) { o["metadata"].as_object().erase("ownerReferences"); };
  std::string revision(w.all("controllerrevisions")[0].name());
  w.c.host("controllers").set_connected(false);
  w.c.store.erase(w.all(kSets)[0].key());
  for (const char* name : {"db-0", "db-1"}) w.edit("pods", name, orphan);
  w.edit("controllerrevisions", revision, orphan);
  w.create(kSets, "db", R"("replicas":2)");
  w.c.host("controllers").set_connected(true);
  w.run(seconds(30));
  EXPECT_EQ(names("pods"), "db-0 db-1");
  EXPECT_EQ(w.all("pods")[0].uid(), uid);
  EXPECT_EQ(controller_of(w.all("pods")[0]).uid, w.all(kSets)[0].uid());
  EXPECT_EQ(names("controllerrevisions"), revision);
}

// ---- a controller that crashes, sees old state or misses events ----

struct StatefulSetFaults : StatefulSets {
  // Scales down, updates and ends with 3 Pods "two".
  void change() {
    w.set_image(kSets, "db", "two");
    w.run(milliseconds(50));
    replicas(2);
    w.run(milliseconds(50));
    replicas(3);
  }
  void expect_end(const std::string& context) {
    EXPECT_EQ(pods(), "db-0=two db-1=two db-2=two") << context;
    EXPECT_EQ(int_in(status(), "availableReplicas"), 3) << context;
    EXPECT_EQ(text_in(status(), "currentRevision"), text_in(status(), "updateRevision")) << context;
    EXPECT_EQ(w.all("controllerrevisions").size(), 2u) << context;
    EXPECT_EQ(names("persistentvolumeclaims"), "data-db-0 data-db-1 data-db-2") << context;
  }
};

TEST_F(StatefulSetFaults, SurviveACrashAfterEachWrite) {
  w.create(kSets, "db", std::string(R"("replicas":3,)") + kClaims);
  w.run();
  for (size_t k = 1; k < 40; ++k) {
    w.set_image(kSets, "db", "one");
    w.run();
    size_t before = w.c.store.writes().size();
    w.set_image(kSets, "db", "two");
    bool crashed =
        w.c.world.run_until([&] { return w.c.store.writes().size() >= before + k; }, seconds(2));
    if (crashed) {
      w.crash();
      w.start();
    }
    w.run(seconds(20));
    expect_end("crashed after write " + std::to_string(k));
    if (!crashed) return;
  }
  FAIL() << "it never becomes idle";
}

TEST_F(StatefulSetFaults, RecoverFromAStaleCacheAndMissedEvents) {
  w.create(kSets, "db", std::string(R"("replicas":3,)") + kClaims);
  w.run();
  for (uint32_t percent : {30u, 60u, 100u}) {
    w.set_image(kSets, "db", "one");
    w.run(seconds(20));
    w.c.store.lose_events_percent(percent);
    change();
    w.run(milliseconds(500));
    w.c.store.lose_events_percent(0);
    w.run(seconds(90));
    expect_end(std::to_string(percent) + " % of events lost");
  }
}

TEST_F(StatefulSets, HoldAVersionBackAcrossScalingToZero) {
  w.create(kSets, "db", R"("replicas":3,"updateStrategy":{"rollingUpdate":{"partition":2}})");
  w.run();
  w.set_image(kSets, "db", "two");
  for (int count : {3, 0, 3}) {
    replicas(count);
    w.run();
  }
  EXPECT_EQ(pods(), "db-0=one db-1=one db-2=two");
}

TEST_F(StatefulSets, KeepTheirRevisionWhateverTheirLabels) {
  w.create(kSets, "db", R"("replicas":1)");
  w.edit(kSets, "db", [](json::object& o) {
    json::object& labels = o["spec"].at("template").at("metadata").at("labels").as_object();
    for (const char* key : {"zone", "tier", "version", "component"}) labels[key] = "x";
  });
  w.run();
  EXPECT_EQ(w.all("controllerrevisions").size(), 1U);
}

}  // namespace
}  // namespace kubus::controllers
