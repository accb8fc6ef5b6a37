#include <fstream>

#include "agents/kubelet/kubelet_fixture.h"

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

}  // namespace
}  // namespace kubus::kubelet
