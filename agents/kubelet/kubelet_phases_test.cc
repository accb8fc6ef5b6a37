// Pods that don't fit, Pods that are deleted before they start, and restarts of all containers.
#include "agents/kubelet/kubelet_fixture.h"

namespace kubus::kubelet {
namespace {

class KubeletPhases : public KubeletTest {
 protected:
  void create_with(const std::string& name, const std::string& of_container,
                   const std::string& of_spec = "") {
    create(name, "{" + of_spec + R"("containers":[{)" + of_container +
                     R"("name":"c","image":"web:1"}]})");
  }
  // Returns the reason why the Pod has failed.
  std::string rejection(const std::string& name) {
    return becomes(name, "Failed") ? std::string(status(name).at("reason").as_string()) : "";
  }
  void label_node(const json::object& labels) {
    json::value node =
        codec::to_value(kind("nodes"), store_.find({&kind("nodes"), "", "n1"}).bytes());
    node.at("metadata").as_object()["labels"] = labels;
    store_.put(kind("nodes"), "", node);
  }
  void set_image(const std::string& name, const std::string& list, const char* image) {
    json::value v = codec::to_value(kind("pods"), store_.find(pod(name)).bytes());
    v.at("spec").at(list).at(0).at("image") = image;
    store_.put(kind("pods"), "default", v);
  }
  uint32_t attempt(const char* container) const { return runtime_.configs().at(container).attempt; }
  bool reaches(const char* container, uint32_t wanted) {
    auto reached = [&] {
      return runtime_.configs().count(container) && attempt(container) == wanted;
    };
    bool out = world_.run_until(reached, seconds(60));
    world_.run_for(seconds(1));
    return out;
  }

  static constexpr const char* kPort = R"("ports":[{"containerPort":80,"hostPort":8080}],)";
  static constexpr const char* kThreeCpus = R"("resources":{"requests":{"cpu":"3"}},)";
  static constexpr const char* kOnDisk = R"("nodeSelector":{"disk":"ssd"},)";
  static constexpr const char* kRestartsAll = R"("restartPolicyRules":[
      {"action":"RestartAllContainers","exitCodes":{"operator":"NotIn","values":[0]}}],)";
};

TEST_F(KubeletPhases, PodsThatDoNotFitFail) {
  world_.run_for(seconds(1));
  create_with("z-first", std::string(kPort) + kThreeCpus);
  create_with("port", kPort);
  create_with("udp", R"("ports":[{"containerPort":80,"hostPort":8080,"protocol":"UDP"}],)");
  create_with("cpu", kThreeCpus);
  create_with("memory", R"("resources":{"requests":{"memory":"1Ti"}},)");
  create_with("selector", "", kOnDisk);
  create_with("affinity", "", R"("affinity":{"nodeAffinity":{
      "requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchFields":[
      {"key":"metadata.name","operator":"In","values":["n2"]}]}]}}},)");
  EXPECT_EQ(rejection("port"), "NodePorts");
  EXPECT_FALSE(status("port").as_object().contains("containerStatuses"));
  EXPECT_EQ(rejection("cpu"), "OutOfcpu");
  EXPECT_EQ(rejection("memory"), "OutOfmemory");
  EXPECT_EQ(rejection("selector"), "NodeAffinity");
  EXPECT_EQ(rejection("affinity"), "NodeAffinity");
  EXPECT_TRUE(becomes("z-first", "Running") && becomes("udp", "Running"));
  EXPECT_EQ(runtime_.sandboxes().size(), 2u);
}

TEST_F(KubeletPhases, APodTakesThePlaceOfOneThatIsEnding) {
  create_with("a", kPort);
  ASSERT_TRUE(becomes("a", "Running"));
  runtime_.refuse_stops(true);
  mark_deleted("a", 30);
  create_with("b", kPort);
  world_.run_for(seconds(10));
  EXPECT_EQ(runtime_.sandboxes().size(), 1u);
  runtime_.refuse_stops(false);
  EXPECT_TRUE(becomes("b", "Running"));
}

TEST_F(KubeletPhases, APodThatHasStartedIsNeverRejected) {
  world_.run_for(seconds(1));
  label_node({{"disk", "ssd"}});
  create_with("z", kPort, kOnDisk);
  ASSERT_TRUE(becomes("z", "Running"));
  kubelet_.reset();
  label_node({});
  runtime_.wipe();
  create_with("a", kPort);
  start();
  EXPECT_EQ(rejection("a"), "NodePorts");
  world_.run_for(seconds(10));
  EXPECT_TRUE(ready("z"));
  EXPECT_EQ(runtime_.running(), 1u);
}

TEST_F(KubeletPhases, APodThatIsDeletedBeforeItStartsFailsBeforeItIsRemoved) {
  create("a", R"({"containers":[{"name":"c","image":"absent:1","imagePullPolicy":"Never"}]})");
  ASSERT_TRUE(waits_for("a", "ErrImageNeverPull"));
  mark_deleted("a", 30);
  ASSERT_TRUE(becomes("a", "Failed"));
  EXPECT_EQ(container("a").at("state").at("terminated").at("reason"), "ContainerStatusUnknown");
  EXPECT_TRUE(goes("a"));
}

TEST_F(KubeletPhases, APodThatIsDeletedWhileItsNodeRebootsFailsToo) {
  create_with("a", "");
  ASSERT_TRUE(becomes("a", "Running"));
  kubelet_.reset();
  runtime_.wipe();
  mark_deleted("a", 30);
  start();
  EXPECT_TRUE(becomes("a", "Failed"));
  EXPECT_TRUE(goes("a"));
}

TEST_F(KubeletPhases, LaterInitContainersWaitAsPodInitializing) {
  create_with("a", "",
              R"("initContainers":[{"name":"i","image":"web:1"},{"name":"j","image":"web:1"}],)");
  world_.run_for(seconds(5));
  EXPECT_EQ(status("a").at_pointer("/initContainerStatuses/1/state/waiting/reason"),
            "PodInitializing");
}

TEST_F(KubeletPhases, ACorrectedImageReplacesTheOneThatWasFound) {
  auto spec = [](const char* image) {
    return json::parse(R"({"nodeName":"n1","containers":[{"name":"c","image":")" +
                       std::string(image) + R"(","envFrom":[{"configMapRef":{"name":"late"}}]}]})");
  };
  runtime_.add_image("web:2");
  create("a", json::serialize(spec("web:1")));
  ASSERT_TRUE(waits_for("a", "CreateContainerConfigError"));
  json::value changed = codec::to_value(kind("pods"), store_.find(pod("a")).bytes());
  changed.at("spec") = spec("web:2");
  store_.put(kind("pods"), "default", changed);
  store_.put(kind("configmaps"), "default", json::parse(R"({"metadata":{"name":"late"}})"));
  ASSERT_TRUE(becomes("a", "Running"));
  EXPECT_EQ(runtime_.configs().at("c").image, "web:2");
}

TEST_F(KubeletPhases, ACorrectedPodDoesNotWaitForItsNextTry) {
  create("a", R"({"nodeName":"n1","containers":[{"name":"c","image":"web:1",
                  "envFrom":[{"configMapRef":{"name":"never"}}]}]})");
  ASSERT_TRUE(waits_for("a", "CreateContainerConfigError"));
  world_.run_for(seconds(150));
  json::value changed = codec::to_value(kind("pods"), store_.find(pod("a")).bytes());
  changed.at("spec").at("containers").at(0).as_object().erase("envFrom");
  changed.at("metadata").as_object()["generation"] = 2;
  store_.put(kind("pods"), "default", changed);
  EXPECT_TRUE(world_.run_until([&] { return phase_is("a", "Running"); }, seconds(2)));
}

TEST_F(KubeletPhases, ARuleRestartsAllContainersInOrder) {
  std::string rule = kRestartsAll;
  create("a",
         R"({"restartPolicy":"Never","initContainers":[{"name":"init","image":"web:1"},{)" + rule +
             R"("name":"side","image":"web:1","restartPolicy":"Always"}],"containers":[{)" + rule +
             R"("name":"main","image":"web:1","restartPolicy":"Never"},
                  {"name":"other","image":"web:1"}]})");
  for (uint32_t round = 0; round < 3; ++round) {
    ASSERT_TRUE(reaches("init", round));
    EXPECT_EQ(runtime_.running(), 1u);
    kubelet_.reset();  // the runtime's state is enough to continue
    runtime_.end("init", 0);
    start();
    ASSERT_TRUE(reaches("main", round) && reaches("other", round) && gets_ready("a"));
    EXPECT_EQ(attempt("side"), round);
    EXPECT_EQ(condition("a", "AllContainersRestarting").at("status"), "False");
    if (round < 2) runtime_.end(round == 0 ? "main" : "side", 42);
  }
  runtime_.end("main", 0);
  runtime_.end("other", 0);
  EXPECT_TRUE(becomes("a", "Succeeded")) << "the sidecar's last exit code restarts nothing";
  EXPECT_EQ(runtime_.sandboxes().size(), 1u);
}

// Tekton ends the sidecars of a task by giving them an image that exits at once.
TEST_F(KubeletPhases, AChangedImageRunsWhateverTheRestartPolicy) {
  create_with("a", "", R"("restartPolicy":"Never",)");
  ASSERT_TRUE(becomes("a", "Running"));
  runtime_.refuse_stops(true);
  set_image("a", "containers", "nop:1");
  world_.run_for(seconds(2));
  EXPECT_EQ(container("a").at("image"), "web:1") << "the earlier image still runs";
  runtime_.refuse_stops(false);
  ASSERT_TRUE(waits_for("a", "ErrImagePull"));
  EXPECT_TRUE(phase_is("a", "Running"));
  runtime_.add_to_registry("nop:1");
  ASSERT_TRUE(reaches("c", 1));
  EXPECT_EQ(container("a").at("image"), "nop:1");
  runtime_.end("c", 0);
  EXPECT_TRUE(becomes("a", "Succeeded"));
}

TEST_F(KubeletPhases, AChangedImageRepeatsOnlyAnInitContainerThatHasNotCompleted) {
  runtime_.add_image("web:2");
  create_with("a", "",
              R"("restartPolicy":"Never","initContainers":[{"name":"i","image":"web:1"}],)");
  ASSERT_TRUE(reaches("i", 0));
  set_image("a", "initContainers", "web:2");
  ASSERT_TRUE(reaches("i", 1));
  runtime_.end("i", 0);
  ASSERT_TRUE(gets_ready("a"));
  set_image("a", "initContainers", "web:1");
  world_.run_for(seconds(30));
  EXPECT_EQ(attempt("i"), 1u);
  EXPECT_EQ(status("a").at_pointer("/initContainerStatuses/0/ready"), true);
}

TEST_F(KubeletPhases, AnInitContainerThatLostAProcessForMemoryHasFailed) {
  create("a", R"({"restartPolicy":"Never","initContainers":[{"name":"once","image":"web:1"}],
      "containers":[{"name":"a","image":"web:1"}]})");
  create("b", R"({"restartPolicy":"OnFailure","initContainers":[{"name":"again","image":"web:1"}],
      "containers":[{"name":"b","image":"web:1"}]})");
  ASSERT_TRUE(reaches("once", 0) && reaches("again", 0));
  runtime_.end("once", 0, "OOMKilled");
  runtime_.end("again", 0, "OOMKilled");
  ASSERT_TRUE(becomes("a", "Failed"));
  EXPECT_EQ(status("a").at_pointer("/initContainerStatuses/0/state/terminated/exitCode"), 137);
  ASSERT_TRUE(reaches("again", 1));
  EXPECT_EQ(runtime_.configs().count("a") + runtime_.configs().count("b"), 0u);
  runtime_.end("again", 0);
  ASSERT_TRUE(reaches("b", 0));
  runtime_.end("b", 0, "OOMKilled");
  EXPECT_TRUE(becomes("b", "Succeeded")) << "other containers decide by their exit code";
}

}  // namespace
}  // namespace kubus::kubelet
