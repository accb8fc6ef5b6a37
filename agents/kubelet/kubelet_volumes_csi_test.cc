// Pods with the volumes of a CSI plugin in memory.
#include <fmt/format.h>

#include <fstream>

#include "agents/kubelet/cri/csi_plugins.h"
#include "agents/kubelet/kubelet_fixture.h"
#include "agents/kubelet/volumes/host_path.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/storage/csi.h"

namespace kubus::kubelet {
namespace {

struct MemoryCsiPlugin : CsiPlugins {
  MemoryCsiPlugin(bus::Clock& clock, std::string dir) : clock(clock), dir(std::move(dir)) {}

  CsiMap sockets() override { return runs ? CsiMap{{"/r.sock", "1"}} : CsiMap(); }
  void get_offer(const std::string&, Done<PluginOffer> done) override {
    answer([done] {
      done(PluginOffer{"CSIPlugin", "disks.io", "/var/lib/kubelet/plugins/csi.sock", {"1.0.0"}});
    });
  }
  void notify(const std::string&, const std::string& why) override { refusal = why; }
  void get_node_info(const std::string& endpoint, Done<CsiNodeInfo> done) override {
    EXPECT_EQ(endpoint, dir + "/plugins/csi.sock");
    answer([this, done] { done(info); });
  }
  void get_capabilities(const std::string&, Done<CsiCapabilities> done) override {
    answer([done] { done(CsiCapabilities{.stages = true, .expands = true}); });
  }
  void call(const std::string&, CsiCall which, const CsiRequest& r, Done<void> done) override {
    calls += "SsPpE"[static_cast<int>(which)];
    last[which] = r;
    Status result = errors[which];
    std::string target = on_node(r.target_path, dir);
    if (result && which == CsiCall::kPublish) std::filesystem::create_directories(target);
    if (result && which == CsiCall::kUnpublish) std::filesystem::remove_all(target);
    answer([done, result] { done(result); });
  }
  void answer(std::function<void()> f) {
    timers.push_back(clock.after(std::chrono::milliseconds(5), std::move(f)));
  }

  bus::Clock& clock;
  std::string dir, refusal;
  std::string calls;  // Stage, Publish, Expand; in lower case their reverse
  bool runs = true;
  CsiNodeInfo info{"id-1", 7, {{"disks.io/zone", "a"}}};
  std::map<CsiCall, CsiRequest> last;
  std::map<CsiCall, Status> errors;
  std::vector<std::unique_ptr<bus::Timer>> timers;
};

class KubeletCsi : public KubeletTest {
 protected:
  KubeletCsi() {
    csi_ = plugin_;
    driver(R"("attachRequired":false)");
    volume();
    claim();
    restart();
  }
  static const schema::KindInfo& storage_kind(std::string_view resource) {
    return schema::builtin_kind("storage.k8s.io", resource);
  }
  void restart() {
    kubelet_.reset();
    start();
    world_.run_for(seconds(3));
  }
  void driver(std::string_view spec) {
    store_.put(
        storage_kind("csidrivers"), "",
        json::parse(fmt::format(R"({{"metadata":{{"name":"disks.io"}},"spec":{{{}}}}})", spec)));
  }
  void volume(std::string_view source = "", std::string_view mode = "Filesystem") {
    store_.put(kind("persistentvolumes"), "",
               json::parse(fmt::format(
                   R"({{"metadata":{{"name":"pv"}},"spec":{{"capacity":{{"storage":"2Gi"}},)"
                   R"("accessModes":["ReadWriteOnce"],"volumeMode":"{}","csi":{{"driver":)"
                   R"("disks.io","volumeHandle":"h"{}}}}}}})",
                   mode, source)));
  }
  void claim(std::string_view status = R"("capacity":{"storage":"2Gi"})") {
    store_.put(kind("persistentvolumeclaims"), "default",
               json::parse(fmt::format(
                   R"({{"metadata":{{"name":"data","annotations":{{"pv.kubernetes.io/)"
                   R"(bind-completed":"yes"}}}},"spec":{{"volumeName":"pv"}},"status":{{{}}}}})",
                   status)));
  }
  void user(const std::string& name,
            std::string_view source = R"("persistentVolumeClaim":{"claimName":"data"})",
            std::string_view use = R"("volumeMounts":[{"name":"v","mountPath":"/data"}])") {
    create(name, fmt::format(R"({{"containers":[{{"name":"c","image":"web:1",{}}}],)"
                             R"("volumes":[{{"name":"v",{}}}]}})",
                             use, source));
  }
  json::value stored(const schema::KindInfo& of, const char* ns, const char* name) {
    Object found = store_.find({&of, ns, name});
    return found ? codec::to_value(of, found.bytes()) : json::value();
  }
  Object node() { return store_.find({&kind("nodes"), "", "n1"}); }

  std::shared_ptr<MemoryCsiPlugin> plugin_ =
      std::make_shared<MemoryCsiPlugin>(host_.ports().clock, dir_);
};

TEST_F(KubeletCsi, ReportsADriverWhileItsSocketExists) {
  auto drivers = [&] {
    return stored(storage_kind("csinodes"), "", "n1").at("spec").at("drivers");
  };
  EXPECT_EQ(drivers(), json::parse(R"([{"name":"disks.io","nodeID":"id-1","topologyKeys":)"
                                   R"(["disks.io/zone"],"allocatable":{"count":7}}])"));
  EXPECT_EQ(node().label("disks.io/zone"), "a");
  EXPECT_EQ(node().annotation("csi.volume.kubernetes.io/nodeid"), R"({"disks.io":"id-1"})");
  Revision listed = store_.find({&storage_kind("csinodes"), "", "n1"}).revision();
  restart();
  EXPECT_EQ(store_.find({&storage_kind("csinodes"), "", "n1"}).revision(), listed);
  plugin_->info.topology["disks.io/zone"] = "b";
  restart();
  EXPECT_NE(plugin_->refusal.find("the Node's label has the value a"), std::string::npos);
  EXPECT_TRUE(array_in(stored(storage_kind("csinodes"), "", "n1").at("spec"), "drivers").empty());
  EXPECT_FALSE(node().annotation("csi.volume.kubernetes.io/nodeid"));
}

TEST_F(KubeletCsi, StagesOnceForTwoPods) {
  store_.put(kind("secrets"), "keys",
             json::parse(R"({"metadata":{"name":"s"},"data":{"k":"dg=="}})"));
  volume(R"(,"nodeStageSecretRef":{"namespace":"keys","name":"s"})");
  user("a");
  user("b");
  ASSERT_TRUE(becomes("a", "Running") && becomes("b", "Running"));
  EXPECT_EQ(plugin_->last[CsiCall::kStage].secrets, (CsiMap{{"k", "v"}}));
  EXPECT_TRUE(plugin_->last[CsiCall::kPublish].secrets.empty());
  for (const char* name : {"a", "b"}) {
    mark_deleted(name, 1);
    ASSERT_TRUE(goes(name));
  }
  EXPECT_EQ(plugin_->calls, "SPPpps");
  EXPECT_TRUE(std::filesystem::is_empty(dir_ + "/csi"));
}

TEST_F(KubeletCsi, APodWaitsForItsDriverAtBothEnds) {
  plugin_->runs = false;
  world_.run_for(seconds(2));
  user("a");
  user("never");
  ASSERT_TRUE(waits_for("a", "the CSI driver disks.io: it isn't registered on this node"));
  mark_deleted("never", 1);
  EXPECT_TRUE(goes("never"));
  world_.run_for(seconds(900));
  plugin_->runs = true;
  world_.run_for(seconds(3));
  ASSERT_TRUE(phase_is("a", "Running")) << "without the delay after failures";
  std::string file = on_node(plugin_->last[CsiCall::kPublish].target_path, dir_) + "/file";
  std::ofstream(file) << "data";
  plugin_->runs = false;
  world_.run_for(seconds(2));
  mark_deleted("a", 1);
  EXPECT_FALSE(goes("a"));
  store_.erase(pod("a"));
  restart();
  EXPECT_TRUE(std::filesystem::exists(file)) << "the files of a published volume";
  plugin_->runs = true;
  world_.run_for(seconds(3));
  EXPECT_EQ(plugin_->calls, "SPps");
  EXPECT_TRUE(std::filesystem::is_empty(dir_ + "/pods"));
}

TEST_F(KubeletCsi, RevertsOnlyCallsThatMayHaveTakenEffect) {
  for (Code code : {Code::kInvalid, Code::kTimeout}) {
    plugin_->errors[CsiCall::kStage] = Error(code, "no disk");
    user("a");
    ASSERT_TRUE(waits_for("a", "the CSI driver disks.io: no disk"));
    mark_deleted("a", 1);
    ASSERT_TRUE(goes("a"));
    EXPECT_EQ(plugin_->calls.back(), code == Code::kTimeout ? 's' : 'S');
  }
}

TEST_F(KubeletCsi, UnstagingThatFailsGoesOnWithoutThePod) {
  plugin_->errors[CsiCall::kUnstage] = Error(Code::kInternal, "busy");
  user("a");
  ASSERT_TRUE(becomes("a", "Running"));
  mark_deleted("a", 1);
  ASSERT_TRUE(goes("a"));
  restart();
  EXPECT_FALSE(std::filesystem::is_empty(dir_ + "/csi"));
  plugin_->errors.clear();
  world_.run_for(seconds(10));
  EXPECT_TRUE(std::filesystem::is_empty(dir_ + "/csi"));
}

TEST_F(KubeletCsi, WaitsForTheAttachmentAndListsTheVolumeUntilItIsUnstaged) {
  driver("");
  user("a");
  ASSERT_TRUE(waits_for("a", "isn't attached yet"));
  EXPECT_EQ(storage::volumes_in_use(node()), std::set<std::string>{"kubernetes.io/csi/disks.io^h"});
  EXPECT_EQ(plugin_->calls, "");
  json::value attachment =
      json::parse(R"({"metadata":{},"status":{"attached":true,"attachmentMetadata":{"lun":"3"}}})");
  attachment.at("metadata").as_object()["name"] = storage::attachment_name({"disks.io", "h"}, "n1");
  store_.put(storage_kind("volumeattachments"), "", attachment);
  ASSERT_TRUE(becomes("a", "Running"));
  EXPECT_EQ(plugin_->last[CsiCall::kStage].publish_context, (CsiMap{{"lun", "3"}}));
  restart();
  EXPECT_EQ(storage::volumes_in_use(node()).size(), 1u);
  mark_deleted("a", 1);
  ASSERT_TRUE(goes("a"));
  world_.run_for(seconds(1));
  EXPECT_TRUE(storage::volumes_in_use(node()).empty());
}

TEST_F(KubeletCsi, AnInlineVolumeNeedsItsModeAndIsPublishedAgain) {
  user("a", R"("csi":{"driver":"disks.io","volumeAttributes":{"size":"1"}})");
  ASSERT_TRUE(waits_for("a", "lacks Ephemeral"));
  driver(R"("volumeLifecycleModes":["Ephemeral"],"podInfoOnMount":true,"requiresRepublish":true)");
  ASSERT_TRUE(becomes("a", "Running"));
  CsiMap context = plugin_->last[CsiCall::kPublish].volume_context;
  EXPECT_EQ(context["size"], "1");
  EXPECT_EQ(context["csi.storage.k8s.io/ephemeral"], "true");
  EXPECT_EQ(context["csi.storage.k8s.io/pod.name"], "a");
  world_.run_for(seconds(130));
  EXPECT_EQ(plugin_->calls, "PPP");
}

TEST_F(KubeletCsi, ABlockVolumeIsADeviceAndNoMount) {
  may_mount_ = true;
  restart();
  volume("", "Block");
  user("mounts");
  EXPECT_TRUE(waits_for("mounts", "its volumeMode is Block"));
  user("a", R"("persistentVolumeClaim":{"claimName":"data"})",
       R"("volumeDevices":[{"name":"v","devicePath":"/dev/disk"}])");
  ASSERT_TRUE(becomes("a", "Running"));
  const CsiRequest& published = plugin_->last[CsiCall::kPublish];
  EXPECT_TRUE(published.block);
  const std::vector<Device>& devices = runtime_.configs().begin()->second.devices;
  ASSERT_EQ(devices.size(), 1u);
  EXPECT_EQ(devices[0].host_path, on_node(published.target_path, dir_));
  std::string link = fmt::format("{}/pods/{}/volumeDevices/kubernetes.io~csi/pv", dir_,
                                 store_.find(pod("a")).uid());
  EXPECT_EQ(std::filesystem::read_symlink(link), published.target_path);
}

TEST_F(KubeletCsi, FinishesAnExpansionAndReportsItsErrors) {
  claim(
      R"("capacity":{"storage":"1Gi"},"allocatedResourceStatuses":{"storage":)"
      R"("NodeResizePending"},"conditions":[{"type":"FileSystemResizePending","status":"True"}])");
  plugin_->errors[CsiCall::kExpand] = Error(Code::kInternal, "too full");
  user("a");
  ASSERT_TRUE(becomes("a", "Running"));
  auto status = [&] {
    return stored(kind("persistentvolumeclaims"), "default", "data").at("status");
  };
  EXPECT_EQ(status().at("conditions").at(1).at("message"), "too full");
  plugin_->errors.clear();
  world_.run_for(seconds(10));
  EXPECT_EQ(plugin_->last[CsiCall::kExpand].bytes, int64_t{2} << 30);
  EXPECT_EQ(status(), json::parse(R"({"capacity":{"storage":"2Gi"}})"));
}

TEST(UsualKubeletDir, StandsForTheStateDirectory) {
  EXPECT_EQ(on_node("/var/lib/kubelet/", "/s"), "/s");
  EXPECT_EQ(on_node("/var/lib//kubelet/plugins/x/", "/s"), "/s/plugins/x");
  for (const char* other : {"/var/lib", "/var/lib/kubelet2/pods", "/var/lib/kubelet/mine",
                            "/var/lib/kubelet/pods/../../x", "pods"})
    EXPECT_EQ(on_node(other, "/s"), other);
}

}  // namespace
}  // namespace kubus::kubelet
