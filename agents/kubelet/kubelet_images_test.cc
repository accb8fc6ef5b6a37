#include <fstream>

#include "agents/kubelet/kubelet_fixture.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::kubelet {
namespace {

class KubeletImages : public KubeletTest {
 protected:
  KubeletImages() { runtime_.set_image_directory(dir_ + "/root/snapshots"); }

  void run(const std::string& name, const std::string& image, const std::string& more = "",
           const std::string& policy = "IfNotPresent") {
    create(name, "{" + more + R"("containers":[{"name":"c","image":")" + image +
                     R"(","imagePullPolicy":")" + policy + R"("}]})");
  }
  void start_silent_pull() {
    runtime_.add_to_registry("far:1");
    runtime_.hang_pull_of("far:1");
    run("a", "far:1");
    world_.run_for(seconds(10));
    ASSERT_TRUE(phase_is("a", "Pending"));
  }
  static std::string login(const std::string& password) {
    return R"({"auths":{"r.io":{"username":"ann","password":")" + password + R"("}}})";
  }
  // Creates a pull secret, and returns the field that refers to it.
  std::string secret(const std::string& name, const std::string& password) {
    std::string text = login(password);
    json::object object;
    object["metadata"].emplace_object()["name"] = name;
    object["data"].emplace_object()[".dockerconfigjson"] = codec::base64(as_bytes(text));
    store_.put(kind("secrets"), "default", object);
    return R"("imagePullSecrets":[{"name":")" + name + R"("}],)";
  }
  void pull_private(const std::string& image) {
    runtime_.add_to_registry(image);
    runtime_.require_password("word");
    run("owner", image, secret("own", "word"));
    ASSERT_TRUE(becomes("owner", "Running"));
  }
  // Adds a byte to an unfinished download.
  void download(const std::string& layer) {
    std::string place = dir_ + "/root/io.containerd.content.v1.content/ingest/" + layer;
    std::filesystem::create_directories(place);
    std::ofstream(place + "/data", std::ios::app) << 'x';
  }
};

TEST_F(KubeletImages, ADeletionEndsAPull) {
  start_silent_pull();
  mark_deleted("a", 1);
  EXPECT_TRUE(world_.run_until([&] { return !store_.find(pod("a")); }, seconds(5)));
}

TEST_F(KubeletImages, ACorrectedImageEndsAPull) {
  start_silent_pull();
  json::value v = codec::to_value(kind("pods"), store_.find(pod("a")).bytes());
  v.at_pointer("/spec/containers/0/image") = "web:1";
  store_.put(kind("pods"), "default", v);
  ASSERT_TRUE(becomes("a", "Running"));
  EXPECT_EQ(runtime_.configs().at("c").image, "web:1");
}

TEST_F(KubeletImages, APullThatEndsAfterACorrectionIsNotUsed) {
  runtime_.set_times({.pull = seconds(20)});
  runtime_.add_to_registry("far:1");
  run("a", "far:1");
  world_.run_for(seconds(10));
  json::value v = codec::to_value(kind("pods"), store_.find(pod("a")).bytes());
  v.at_pointer("/spec/containers/0/image") = "web:1";
  store_.put(kind("pods"), "default", v);
  ASSERT_TRUE(becomes("a", "Running"));
  EXPECT_EQ(runtime_.configs().at("c").image, "web:1");
}

TEST_F(KubeletImages, OnlyADownloadWithoutProgressIsRepeated) {
  download("left-over");
  start_silent_pull();
  world_.run_for(2 * kMaxPullSilence);
  ASSERT_TRUE(phase_is("a", "Pending")) << "it may be unpacking";
  for (int i = 0; i < 4; ++i) {
    download("layer");
    world_.run_for(kMaxPullSilence - seconds(10));
    ASSERT_TRUE(phase_is("a", "Pending"));
  }
  EXPECT_TRUE(waits_for("a", "sent no data for 2 minutes"));
  EXPECT_TRUE(becomes("a", "Running"));
}

TEST_F(KubeletImages, APrivateImageNeedsCredentialsAlsoAfterARestart) {
  pull_private("r.io/app:1");
  kubelet_.reset();
  start();
  runtime_.require_password("next");
  run("none", "r.io/app:1");
  run("wrong", "r.io/app:1", secret("wrong", "guess"));
  run("never", "r.io/app:1", "", "Never");
  EXPECT_TRUE(waits_for("none", "requires credentials"));
  EXPECT_TRUE(waits_for("wrong", "rejected the credentials"));
  EXPECT_TRUE(waits_for("never", "a pull secret that this Pod lacks"));
  run("copy", "r.io/app:1", secret("copy", "word"), "Never");
  EXPECT_TRUE(becomes("copy", "Running")) << "the same password needs no registry";
  run("other", "r.io/app:1", secret("other", "next"));
  EXPECT_TRUE(becomes("other", "Running")) << "the registry accepts it";
}

TEST_F(KubeletImages, ImagesFromBeforeTheFirstPullWithASecretStayOpen) {
  runtime_.add_pulled_image("r.io/app:0", 1);
  pull_private("r.io/app:1");
  runtime_.add_image("r.io/app:imported");
  run("old", "r.io/app:0", "", "Never");
  run("imported", "r.io/app:imported", "", "Never");
  EXPECT_TRUE(becomes("old", "Running"));
  EXPECT_TRUE(becomes("imported", "Running"));
}

TEST_F(KubeletImages, ThePasswordOfTheNodeOpensAnImageToAllPods) {
  pull_private("r.io/app:1");
  std::ofstream(dir_ + "/config.json") << login("word");
  run("a", "r.io/app:1");
  ASSERT_TRUE(becomes("a", "Running"));
  std::filesystem::remove(dir_ + "/config.json");
  run("b", "r.io/app:1", "", "Never");
  EXPECT_TRUE(becomes("b", "Running"));
}

TEST_F(KubeletImages, RecordsCoverIdsUnfinishedPullsAndChangedSecrets) {
  const Image image{"sha256:abc", {"r.io/app:1"}, {"r.io/app@sha256:1"}, 1};
  const Credentials first{.password = "first", .secret = "s"};
  bus::Clock& clock = host_.ports().clock;
  ASSERT_TRUE(PullRecords(clock, dir_ + "/records").guard("r.io/app:1", {}));
  PullRecords records(clock, dir_ + "/records");
  EXPECT_FALSE(records.allows("r.io/app:1", image, {first})) << "no pull was recorded";
  ASSERT_TRUE(records.add("r.io/app:1", image, first));
  EXPECT_FALSE(records.allows("sha256:abc", image, {}));
  EXPECT_TRUE(records.allows("r.io/app:1", image, {{.password = "second", .secret = "s"}}));
  EXPECT_FALSE(records.allows("r.io/app:1", image, {{.password = "second", .secret = "t"}}));
  world_.run_for(seconds(1));
  ASSERT_TRUE(records.guard("r.io/other:1", {}));
  EXPECT_FALSE(records.allows("r.io/app:1", image, {first})) << "the image was removed";
}

}  // namespace
}  // namespace kubus::kubelet
