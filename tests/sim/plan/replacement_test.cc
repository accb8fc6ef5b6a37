// Early replacements with all components, and what a plan predicts about them.
#include "services/common/kinds/pods/replacement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "bus/node_heartbeat.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"
#include "services/history/inquiry/object_reads.h"
#include "tests/sim/plan/site.h"

namespace kubus::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class EarlyReplacement : public ::testing::Test {
 protected:
  EarlyReplacement() {
    machine_.create(schema::builtin_kind("kubus.io", "clustersettings"), "",
                    yaml_value("{metadata: {name: cluster}, spec: {replacePodsEarly: true}}"), {},
                    [](const Result<Object>& made) { EXPECT_TRUE(made); });
    run(5);
  }

  void run(int seconds) { site_.cluster.world.run_for(std::chrono::seconds(seconds)); }
  void write(const plan::Operation& operation) {
    Status written = site_.write({operation});
    ASSERT_TRUE(written) << written.error().message;
    run(3);
  }
  void create(const std::string& object, const std::string& text) {
    write(creation(object, yaml_value(text)));
  }
  void patch(const std::string& object, const std::string& text) {
    write(merge_patch(object, yaml_value(text)));
  }
  void cordon(const std::string& node, bool on) {
    patch("node/" + node, on ? "spec: {unschedulable: true}" : "spec: {unschedulable: null}");
  }
  // Starts one Pod on `node`. `pod` and `spec` are further fields, each with a comma before it.
  void deploy(const std::string& name, const std::string& pod = "", const std::string& spec = "",
              const std::string& cpu = "0", const std::string& node = "n1") {
    for (const char* other : {"n1", "n2", "n3"}) cordon(other, other != node);
    write(creation(
        "deployment/default/" + name,
        yaml_value("spec: {selector: {matchLabels: {app: $1}}, template: {metadata: {labels: {app: "
                   "$1}}, spec: {containers: [{name: app, image: 'web:1', resources: {requests: "
                   "{cpu: '$4'}}}], automountServiceAccountToken: false$2}}$3}",
                   {name, pod, spec, cpu})));
    for (const char* other : {"n1", "n2"}) cordon(other, false);
  }
  void plug(size_t number, bool in) {
    Machine& machine = *site_.cluster.machines()[number - 1];
    machine.plugged = in;
    site_.cluster.rewire(machine);
  }
  std::vector<Object> all(const char* group, const char* resource, const std::string& labels = "") {
    return *inquiry::read_objects(site_, {&schema::builtin_kind(group, resource), "default", {}},
                                  labels, "", Revision());
  }
  // Returns the sorted nodes of the active Pods; "": the Pod has none.
  std::vector<std::string> places(const std::string& app = "web") {
    std::vector<std::string> out;
    for (const Object& pod : all("", "pods", "app=" + app)) {
      if (controllers::active(pod)) out.emplace_back(controllers::node_of(pod));
    }
    std::ranges::sort(out);
    return out;
  }
  std::string text_of_all(const char* group, const char* resource, const char* part) {
    std::string out;
    for (const Object& one : all(group, resource))
      out += boost::json::serialize(controllers::part_of(one, part));
    return out;
  }
  std::string predicted_loss() {
    auto answer = site_.plan({.type = plan::Question::Type::kLose, .node = "n1"});
    return answer ? boost::json::serialize(plan::answer_json(*answer)) : answer.error().message;
  }

  Site site_{1, 3, std::chrono::seconds(10)};
  bus::Ports ports_ = site_.cluster.outside("machine").ports();
  kit::Client machine_{ports_, site_.cluster.client_options("supervisor")};
};

TEST_F(EarlyReplacement, IsOnlyForPodsThatMayRunTwice) {
  deploy("web",
         ", volumes: [{name: v, emptyDir: {}}], tolerations: [{key: other, operator: Exists}]");
  deploy("files", ", volumes: [{name: v, hostPath: {path: /tmp}}]");
  deploy("recreate", "", ", strategy: {type: Recreate}");
  deploy("no-surge", "", ", strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}");
  deploy("pinned", ", nodeName: n1");
  deploy("patient",
         ", tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: "
         "NoExecute, tolerationSeconds: 300}]");
  plug(1, false);
  run(12);
  EXPECT_THAT(places(), ElementsAre("n2"));
  run(300);
  for (const char* app : {"files", "recreate", "no-surge", "pinned", "patient"})
    EXPECT_THAT(places(app), ElementsAre("n1")) << app;
}

TEST_F(EarlyReplacement, IsPredictedAndCanBeTurnedOff) {
  deploy("web");
  create("service/default/web", "spec: {selector: {app: web}, ports: [{port: 80}]}");
  EXPECT_THAT(predicted_loss(), ::testing::AllOf(HasSubstr("no backends for about 10 seconds"),
                                                 HasSubstr("be missing for about 10 seconds")));
  patch("clustersettings/cluster", "spec: {replacePodsEarly: false}");
  EXPECT_THAT(predicted_loss(), HasSubstr("no backends for about 6 minutes"));
  plug(1, false);
  run(300);
  EXPECT_THAT(places(), ElementsAre("n1"));
}

TEST_F(EarlyReplacement, IgnoresShortCutsMassSilenceAndShutdowns) {
  deploy("web");
  for (int i = 0; i < 10; ++i) {
    plug(1, i % 2 == 1);
    run(i % 2 == 1 ? 2 : 6);
  }
  for (bool in : {false, true}) {
    plug(1, in);
    run(4);
    plug(3, in);
    run(25);
  }
  site_.cluster.power_off(*site_.cluster.machines()[0]);
  site_.cluster.world.run_for(std::chrono::milliseconds(100));
  ports_.bus.publish(machine_.subjects().heartbeat("node", "n1"),
                     bus::encode_node_heartbeat(true, true));
  run(4);
  site_.cluster.process("controllers-0").kill();
  site_.cluster.process("controllers-0").start();
  run(120);
  EXPECT_THAT(places(), ElementsAre("n1"));
}

TEST_F(EarlyReplacement, SparesAMachineThatComesAndGoes) {
  auto cut = [this] {
    for (bool in : {false, true}) {
      plug(1, in);
      run(20);
    }
  };
  cut();
  deploy("web");
  cut();
  EXPECT_THAT(places(), ElementsAre("n1"));
  run(600);
  cut();
  EXPECT_THAT(places(), ElementsAre("n2"));
}

TEST_F(EarlyReplacement, ContinuesUnderANewLeader) {
  deploy("web");
  plug(1, false);
  run(4);
  site_.cluster.process("controllers-0").kill();
  site_.cluster.process("controllers-0").start();
  run(20);
  EXPECT_THAT(places(), ElementsAre("n2"));
}

TEST_F(EarlyReplacement, PreemptsOnlyAtTheUsualTime) {
  create("priorityclass/high", "value: 1000");
  deploy("low", "", "", "3", "n2");
  deploy("web", ", priorityClassName: high", "", "3");
  plug(1, false);
  run(25);
  EXPECT_THAT(text_of_all("kubus.io", "problems", "spec"), HasSubstr("NodeLost"));
  run(300);
  EXPECT_THAT(places(), ElementsAre("", "n1"));
  EXPECT_THAT(places("low"), ElementsAre("n2"));
  run(90);
  EXPECT_THAT(places(), ElementsAre("n2"));
}

TEST_F(EarlyReplacement, LosesNothingWithoutRoomOrQuota) {
  deploy("web");
  std::string original(all("", "pods").at(0).name());
  cordon("n2", true);
  create("resourcequota/default/few", "spec: {hard: {pods: '1'}}");
  plug(1, false);
  run(20);
  EXPECT_THAT(places(), ElementsAre("n1"));
  write(deletion("resourcequota/default/few"));
  run(70);
  EXPECT_THAT(places(), ElementsAre("", "n1"));
  plug(1, true);
  run(60);
  ASSERT_EQ(all("", "pods").size(), 1u);
  EXPECT_EQ(all("", "pods")[0].name(), original);
}

TEST_F(EarlyReplacement, CountsOnceForRolloutsAutoscalersAndBudgets) {
  patch("node/n1", "metadata: {labels: {disk: fast}}");
  deploy("web", ", nodeSelector: {disk: fast}");
  create("poddisruptionbudget/default/web",
         "spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}");
  plug(1, false);
  run(15);
  EXPECT_THAT(places(), ElementsAre("", "n1"));
  EXPECT_THAT(text_of_all("apps", "deployments", "status"), HasSubstr(R"("replicas":1)"));
  patch("deployment/default/web", "spec: {template: {spec: {nodeSelector: null}}}");
  run(5);
  EXPECT_THAT(places(), ElementsAre("n2"));
  EXPECT_THAT(text_of_all("policy", "poddisruptionbudgets", "status"),
              HasSubstr(R"("currentHealthy":1)"));
}

}  // namespace
}  // namespace kubus::sim
