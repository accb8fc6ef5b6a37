// What the kubelet does when its node runs short of something.
#include <fstream>

#include "agents/kubelet/kubelet_fixture.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kMi = 1 << 20;
constexpr const char* kWeb = R"({"containers":[{"name":"web","image":"web:1"}]})";

class FakeGauges final : public Gauges {
 public:
  FakeGauges() {
    for (Gauge& g : now.gauges) g = {1000 * kMi, 1000 * kMi};
  }
  Readings read(const std::string&) override {
    if (on_read) on_read();
    return now;
  }
  VolumeDisks volume_disks() override { return {.mounted = disks}; }
  FileUse files_below(const std::string& dir) override {
    return volume_use.contains(dir) ? volume_use[dir] : FileUse{bytes_of_each_pod, 1};
  }
  std::map<std::string, int64_t> tasks() override { return {}; }
  void set(Signal signal, int64_t available_mib) { now.of(signal).available = available_mib * kMi; }

  // Its volumes' paths are their names.
  void add_disk(const std::string& mount_point, const std::vector<std::string>& volumes) {
    disks.push_back({mount_point, mount_point == "/", {1000 * kMi, 1000 * kMi}, {1000, 1000}, {}});
    for (const std::string& name : volumes) {
      disks.back().volumes.push_back({name, name, true});
      volume_use[name] = {kMi, 1};
    }
  }

  Readings now;
  std::vector<VolumeDisk> disks;
  std::map<std::string, FileUse> volume_use;
  int64_t bytes_of_each_pod = 200 * kMi;
  std::function<void()> on_read;
};

class ReclaimTest : public KubeletTest {
 protected:
  ReclaimTest() {
    kubelet_.reset();
    gauges_ = fake_;
    reclaim_.thresholds = *parse_thresholds({kEvictionHard});
    start();
  }
  std::string node_text() const {
    Object node = store_.find({&kind("nodes"), "", "n1"});
    return json::serialize(codec::to_value(node.kind(), node.bytes()));
  }
  bool node_says(const std::string& words) {
    return world_.run_until([&] { return node_text().find(words) != std::string::npos; },
                            seconds(60));
  }
  bool has_image(const char* name) const { return runtime_.images().count(name) > 0; }
  // Its claim is d/NAME. With the phase Released, it has been kept since that day.
  void add_volume(const std::string& name, const char* phase, const char* size = "1Gi",
                  const std::string& day = "1") {
    json::value volume = json::parse(R"({"metadata":{"labels":{"kubernetes.io/hostname":"n1"},
      "annotations":{"pv.kubernetes.io/provisioned-by":"kubus.io/local",
      "kubus.io/directory-created":"yes"}},"spec":{"persistentVolumeReclaimPolicy":"Delete",
      "claimRef":{"namespace":"d","uid":"u"}}})");
    volume.at("metadata").as_object()["name"] = name;
    volume.at("spec").at("claimRef").as_object()["name"] = name;
    volume.at("spec").as_object()["capacity"] = json::object{{"storage", size}};
    volume.as_object()["status"] = json::object{
        {"phase", phase}, {"lastPhaseTransitionTime", "2026-01-0" + day + "T00:00:00Z"}};
    store_.put(kind("persistentvolumes"), "", volume);
  }
  bool has_volume(const char* name) const {
    return static_cast<bool>(store_.find({&kind("persistentvolumes"), "", name}));
  }

  std::shared_ptr<FakeGauges> fake_ = std::make_shared<FakeGauges>();
};

TEST_F(ReclaimTest, UnusedImagesAreRemovedWhenTheirDiskFillsUp) {
  runtime_.add_pulled_image("docker.io/library/used:1", 10 * kMi);
  for (const char* name : {"r/a:1", "r/b:1", "r/c:1"}) runtime_.add_pulled_image(name, 40 * kMi);
  create("a", R"({"containers":[{"name":"web","image":"used:1"}]})");
  runtime_.add_to_registry("used:1");
  ASSERT_TRUE(becomes("a", "Running"));
  world_.run_for(seconds(180));
  EXPECT_TRUE(has_image("r/a:1"));
  // Used to 86 %: 60 MiB are missing until 80 %.
  fake_->set(Signal::kImageDisk, 140);
  fake_->now.one_disk = false;
  reclaim_.thresholds.clear();
  kubelet_.reset();
  start();
  ASSERT_TRUE(world_.run_until([&] { return !has_image("r/b:1"); }, seconds(30)));
  world_.run_for(seconds(60));
  EXPECT_TRUE(has_image("r/c:1"));
  EXPECT_TRUE(has_image("web:1")) << "imported";
  EXPECT_TRUE(has_image("docker.io/library/used:1"));
}

TEST_F(ReclaimTest, KeptLogsGiveWayBeforeAPodIsEvicted) {
  kubelet_.reset();
  keep_hours_ = 24;
  start();
  create("old", kWeb);
  create("a", kWeb);
  ASSERT_TRUE(becomes("old", "Running"));
  std::string uid(store_.find(pod("old")).uid());
  std::ofstream(dir_ + "/pods/" + uid + "/logs/web/0.log") << "words";
  mark_deleted("old", 1);
  ASSERT_TRUE(goes("old"));
  auto is_kept = [&] {
    std::error_code code;
    for (const auto& file : std::filesystem::directory_iterator(dir_ + "/kept/" + uid, code)) {
      if (file.path().filename().string().starts_with("log.")) return true;
    }
    return false;
  };
  world_.run_for(seconds(120));
  ASSERT_TRUE(is_kept());
  fake_->set(Signal::kImageDisk, 160);
  world_.run_for(seconds(120));
  ASSERT_TRUE(is_kept()) << "a few bytes are worth more than they would free";
  fake_->set(Signal::kImageDisk, 1000);
  fake_->on_read = [&] { fake_->set(Signal::kNodeDisk, is_kept() ? 50 : 500); };
  world_.run_for(seconds(120));
  EXPECT_FALSE(is_kept());
  EXPECT_TRUE(phase_is("a", "Running"));
  fake_->on_read = nullptr;
  fake_->set(Signal::kNodeDisk, 50);
  EXPECT_TRUE(becomes("a", "Failed")) << "new measurements must not hold back an eviction";
}

TEST_F(ReclaimTest, MemoryPressureEvictsOnePodAtATime) {
  create("small", R"({"containers":[{"name":"small","image":"web:1"}]})");
  create("large", R"({"containers":[{"name":"large","image":"web:1"}]})");
  ASSERT_TRUE(becomes("small", "Running"));
  ASSERT_TRUE(becomes("large", "Running"));
  runtime_.use_memory("small", 100 * kMi);
  runtime_.use_memory("large", 500 * kMi);
  fake_->set(Signal::kMemory, 90);
  ASSERT_TRUE(becomes("large", "Failed"));
  fake_->set(Signal::kMemory, 600);
  EXPECT_EQ(status("large").at("reason"), "Evicted");
  EXPECT_NE(std::string(status("large").at("message").as_string())
                .find("The node was low on resource: memory. Threshold quantity: 100Mi"),
            std::string::npos);
  EXPECT_EQ(condition("large", "DisruptionTarget").at("reason"), "TerminationByKubelet");
  EXPECT_TRUE(node_says("KubeletHasInsufficientMemory"));
  EXPECT_TRUE(node_says("there is room again"));

  create("next", kWeb);
  ASSERT_TRUE(becomes("next", "Running")) << "its QoS class isn't BestEffort";
  EXPECT_TRUE(node_says("KubeletHasSufficientMemory"));
  world_.run_for(seconds(60));
  EXPECT_TRUE(phase_is("small", "Running"));
}

TEST_F(ReclaimTest, ASoftThresholdGivesPodsTimeToEnd) {
  kubelet_.reset();
  reclaim_.thresholds = *parse_thresholds(
      {.soft = "memory.available<200Mi", .soft_grace_period = "memory.available=1m"});
  reclaim_.max_pod_grace = 20;
  start();
  create("web", kWeb);
  ASSERT_TRUE(becomes("web", "Running"));
  runtime_.use_memory("web", 100 * kMi);
  fake_->set(Signal::kMemory, 150);
  ASSERT_TRUE(node_says("KubeletHasInsufficientMemory"));
  world_.run_for(seconds(45));
  EXPECT_TRUE(phase_is("web", "Running"));
  ASSERT_TRUE(becomes("web", "Failed"));
  EXPECT_EQ(status("web").at("reason"), "Evicted");
  auto done = runtime_.done();
  EXPECT_NE(std::find(done.begin(), done.end(), "stop web 20"), done.end())
      << "its own grace period is longer";
}

TEST_F(ReclaimTest, AFullDiskIsFreedBeforePodsAreEvicted) {
  create("done", R"({"restartPolicy":"Never","containers":[{"name":"done","image":"web:1"}]})");
  create("web", kWeb);
  ASSERT_TRUE(becomes("done", "Running"));
  ASSERT_TRUE(becomes("web", "Running"));
  runtime_.end("done", 0);
  ASSERT_TRUE(becomes("done", "Succeeded"));
  world_.run_for(seconds(5));
  fake_->set(Signal::kNodeDisk, 90);
  ASSERT_TRUE(world_.run_until([&] { return runtime_.containers().size() == 1; }, seconds(30)));
  EXPECT_TRUE(phase_is("done", "Succeeded"));
  EXPECT_TRUE(phase_is("web", "Running"));
  fake_->set(Signal::kNodeDisk, 500);
  world_.run_for(seconds(60));
  EXPECT_TRUE(phase_is("web", "Running"));
  fake_->set(Signal::kNodeDisk, 90);
  EXPECT_TRUE(becomes("web", "Failed"));
  create("late", kWeb);
  EXPECT_TRUE(becomes("late", "Failed"));
  EXPECT_EQ(status("late").at("message"),
            "Pod was rejected: The node had condition: [DiskPressure]. ");
}

TEST_F(ReclaimTest, KeptFilesGoFirstAndTheOldestOfThemFirst) {
  add_volume("a", "Released", "1Gi", "2");
  add_volume("b", "Released");
  add_volume("elsewhere", "Released");
  fake_->add_disk("/", {"a", "b"});
  fake_->add_disk("/data", {"elsewhere"});
  runtime_.add_pulled_image("r/a:1", 40 * kMi);
  create("web", kWeb);
  ASSERT_TRUE(becomes("web", "Running"));
  world_.run_for(seconds(180));
  ASSERT_TRUE(has_volume("b"));

  fake_->set(Signal::kImageDisk, 140);
  ASSERT_TRUE(world_.run_until([&] { return !has_volume("b"); }, seconds(30)));
  fake_->set(Signal::kImageDisk, 500);
  world_.run_for(seconds(30));
  EXPECT_TRUE(has_volume("a"));

  fake_->set(Signal::kNodeDisk, 10);
  ASSERT_TRUE(world_.run_until([&] { return !has_volume("a"); }, seconds(30)));
  EXPECT_TRUE(has_image("r/a:1"));
  EXPECT_TRUE(phase_is("web", "Running"));
  EXPECT_TRUE(becomes("web", "Failed")) << "they weren't enough";
  EXPECT_TRUE(has_volume("elsewhere")) << "its files are on another disk";
}

TEST_F(ReclaimTest, AClaimThatFillsTheDiskIsNamedAndEvictsNoPod) {
  add_volume("database", "Bound");
  add_volume("chunks", "Bound", "10Mi");
  add_volume("small", "Bound", "1Ki");
  fake_->add_disk("/", {"chunks", "database", "small"});
  fake_->volume_use["database"].bytes = 500 * kMi;
  fake_->volume_use["chunks"].bytes = 400 * kMi;
  fake_->bytes_of_each_pod = kMi;
  create("web", kWeb);
  ASSERT_TRUE(becomes("web", "Running"));
  fake_->disks[0].bytes.available = 50 * kMi;
  fake_->set(Signal::kNodeDisk, 50);
  EXPECT_TRUE(node_says(
      "; the claim d/chunks has 400 MiB instead of 10 MiB, the claim d/database has 500 MiB\""));
  world_.run_for(seconds(600));
  EXPECT_TRUE(phase_is("web", "Running"));

  kubelet_.reset();
  runtime_.wipe();
  start();
  world_.run_for(seconds(30));
  EXPECT_EQ(runtime_.running(), 1U) << "it runs again after a boot";

  runtime_.use_memory("web", 100 * kMi);
  fake_->set(Signal::kMemory, 50);
  EXPECT_TRUE(becomes("web", "Failed")) << "this eviction helps";
}

// The namespace "default" is confined. It has the claim "data", and its neighbour "d" has "shop".
class ConfinedClaimTest : public ReclaimTest {
 protected:
  ConfinedClaimTest() {
    confine("true");
    add_volume("shop", "Bound");
    json::value volume = json::parse(R"({"metadata":{"name":"v","labels":{
      "kubernetes.io/hostname":"n1"}},"spec":{"claimRef":{"namespace":"default","name":"data",
      "uid":"u"},"capacity":{"storage":"1Ti"}},"status":{"phase":"Bound"}})");
    volume.at("spec").as_object()["hostPath"] = json::object{{"path", dir_}};
    store_.put(kind("persistentvolumes"), "", volume);
    store_.put(kind("persistentvolumeclaims"), "default", json::parse(R"({"metadata":{"name":"data",
      "uid":"u","annotations":{"pv.kubernetes.io/bind-completed":"yes"}},
      "spec":{"volumeName":"v"},"status":{"phase":"Bound"}})"));
    fake_->add_disk("/", {"shop", "v"});
    fake_->bytes_of_each_pod = 1;
    writer("first");
    EXPECT_TRUE(becomes("first", "Running"));
  }
  void confine(const char* value) {
    store_.put(kind("namespaces"), "", json::parse(std::string(R"({"metadata":{"name":"default",
      "labels":{"kubus.io/confined":")") + value + "\"}}}"));
  }
  void writer(const std::string& name, bool has_controller = true) {
    json::value pod = json::parse(R"({"metadata":{"ownerReferences":[{"apiVersion":"apps/v1",
      "kind":"ReplicaSet","name":"r","uid":"r","controller":true}]},"spec":{"nodeName":"n1",
      "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}],"containers":[{
      "name":"web","image":"web:1","volumeMounts":[{"name":"v","mountPath":"/v"}]}]}})");
    pod.at("metadata").as_object()["name"] = name;
    if (!has_controller) pod.at("metadata").as_object().erase("ownerReferences");
    store_.put(kind("pods"), "default", pod);
  }
  // The disk has 1000 MiB, and Pods are evicted below 150.
  void use(int64_t shop_mib, int64_t confined_mib) {
    fake_->volume_use["shop"].bytes = shop_mib * kMi;
    fake_->volume_use["v"].bytes = confined_mib * kMi;
    fake_->disks[0].bytes.available = (1000 - shop_mib - confined_mib) * kMi;
    fake_->set(Signal::kNodeDisk, 1000 - shop_mib - confined_mib);
    world_.run_for(seconds(30));
  }
};

TEST_F(ConfinedClaimTest, ItsWriterStopsBeforeTheDiskIsFull) {
  use(500, 300);
  use(500, 315);
  EXPECT_TRUE(phase_is("first", "Running"));
  use(500, 330);
  EXPECT_TRUE(phase_is("first", "Failed"));
  writer("replacement");
  writer("cleaner", false);
  EXPECT_TRUE(waits_for("replacement", "--except resources"));
  use(500, 325);
  use(500, 345);
  EXPECT_TRUE(phase_is("cleaner", "Failed")) << "it has written more";
  writer("second-cleaner", false);
  use(500, 330);
  EXPECT_TRUE(phase_is("second-cleaner", "Running"));
  EXPECT_TRUE(phase_is("replacement", "Pending"));
  use(500, 100);
  EXPECT_TRUE(world_.run_until([&] { return phase_is("replacement", "Running"); }, seconds(310)));
}

TEST_F(ConfinedClaimTest, ALargeOneKeepsRunningIfANeighbourFillsTheDisk) {
  use(10, 700);
  use(290, 705);
  EXPECT_TRUE(phase_is("first", "Running"));
  kubelet_.reset();
  start();
  use(290, 705);
  EXPECT_TRUE(phase_is("first", "Running"));
}

TEST_F(ConfinedClaimTest, TheOnlyApplicationMayFillTheDisk) {
  std::erase_if(fake_->disks[0].volumes, [](const auto& one) { return one.name == "shop"; });
  use(0, 100);
  use(0, 990);
  EXPECT_TRUE(phase_is("first", "Running"));
}

TEST_F(ConfinedClaimTest, ANamespaceThatIsNoLongerConfinedMayFillTheDisk) {
  use(100, 100);
  confine("false");
  use(100, 890);
  EXPECT_TRUE(phase_is("first", "Running"));
}

TEST_F(ConfinedClaimTest, NoNeighbourIsEvictedForIt) {
  store_.put(kind("pods"), "d", json::parse(R"({"metadata":{"name":"site"},"spec":{"nodeName":"n1",
    "containers":[{"name":"web","image":"web:1"}]}})"));
  use(100, 100);
  const ObjectKey site{&kind("pods"), "d", "site"};
  fake_->volume_use[dir_ + "/pods/" + std::string(store_.find(site).uid())].bytes = 200 * kMi;
  use(200, 750);
  world_.run_for(seconds(120));
  EXPECT_TRUE(phase_is("first", "Failed"));
  EXPECT_EQ(store_.find(site).field("status.phase"), "Running");
}

TEST_F(ReclaimTest, AFullDiskOfVolumesDropsItsKeptFilesAndIsReported) {
  add_volume("on-root", "Released");
  add_volume("older", "Released", "1Gi", "2");
  add_volume("newer", "Released", "1Gi", "3");
  add_volume("mails", "Bound");
  fake_->add_disk("/", {"on-root"});
  fake_->add_disk("/data", {"mails", "newer", "older"});
  create("web", kWeb);
  ASSERT_TRUE(becomes("web", "Running"));
  fake_->disks[1].bytes.available = 150 * kMi;
  ASSERT_TRUE(world_.run_until([&] { return !has_volume("older"); }, seconds(30)));
  fake_->disks[1].bytes.available = 500 * kMi;
  world_.run_for(seconds(60));
  EXPECT_TRUE(has_volume("newer"));

  fake_->disks[1].inodes.available = 0;
  fake_->volume_use["mails"].inodes = 990;
  EXPECT_TRUE(node_says("the disk at /data is nearly full; the claim d/mails has 990 files"));
  EXPECT_FALSE(has_volume("newer"));
  EXPECT_TRUE(has_volume("on-root"));
  create("late", kWeb);
  EXPECT_TRUE(becomes("late", "Running"));
  EXPECT_TRUE(phase_is("web", "Running"));
  fake_->disks[1].inodes.available = 500;
  EXPECT_TRUE(node_says("KubeletHasNoDiskPressure"));
}

}  // namespace
}  // namespace kubus::kubelet
