#include "agents/kubelet/logs/public_logs.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "bus/sim/world.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

class PublicLogsTest : public testing::Test {
 protected:
  static std::string temporary() {
    std::string pattern = testing::TempDir() + "public-logs-XXXXXX";
    return ::mkdtemp(pattern.data());
  }
  ~PublicLogsTest() override { fs::remove_all(dir_); }

  void update() { logs_.update(pod_, observed_, own_); }
  // Starts a container as a runtime does, and returns its log.
  std::ofstream run(const std::string& id, uint32_t attempt) {
    observed_.containers.push_back(
        {.id = id, .name = "c", .attempt = attempt, .state = ContainerState::kRunning});
    fs::create_directories(own_ + "/c");
    return std::ofstream(own_ + "/c/" + std::to_string(attempt) + ".log");
  }
  static std::string word_in(const std::string& file) {
    std::string word;
    std::ifstream(file) >> word;
    return word;
  }

  bus::sim::World world_{1};
  std::string dir_ = temporary(), root_ = dir_ + "/log", own_ = dir_ + "/state/u1/logs";
  PublicLogs logs_{world_.add_host("kubelet").ports().log, root_};
  DesiredPod pod_{.ns = "shop", .name = "web", .uid = "u1"};
  ObservedPod observed_;
};

TEST_F(PublicLogsTest, LinksStayBelowTheRootAndEndWithTheirContainers) {
  update();
  run("aa", 0) << "first";
  run("bb", 1) << "second";
  update();
  std::string first = root_ + "/containers/web_shop_c-aa.log";
  EXPECT_EQ(fs::canonical(first), fs::canonical(root_) / "pods/shop_web_u1/c/0.log");
  observed_.containers.erase(observed_.containers.begin());
  update();
  EXPECT_FALSE(fs::is_symlink(first));
  EXPECT_EQ(word_in(root_ + "/containers/web_shop_c-bb.log"), "second");
  PublicLogs(world_.add_host("restarted").ports().log, root_).remove("u1");
  EXPECT_TRUE(fs::is_empty(root_ + "/pods"));
  EXPECT_TRUE(fs::is_empty(root_ + "/containers"));
}

TEST_F(PublicLogsTest, ALogThatIsOpenAlreadyContinuesThere) {
  std::ofstream log = run("aa", 0);
  log << "before" << std::flush;
  update();
  log << "+after" << std::flush;
  EXPECT_EQ(word_in(root_ + "/containers/web_shop_c-aa.log"), "before+after");
  EXPECT_EQ(word_in(own_ + "/c/0.log"), "before+after");
}

TEST_F(PublicLogsTest, ContainersStartAfterTheRootWasEmptied) {
  update();
  fs::remove_all(root_);
  update();
  run("aa", 0) << "text";
  EXPECT_EQ(word_in(root_ + "/pods/shop_web_u1/c/0.log"), "text");
}

TEST_F(PublicLogsTest, APodWhoseNameIsTooLongKeepsItsOwnDirectory) {
  pod_.name = std::string(253, 'w');
  update();
  run("aa", 0) << "text";
  update();
  EXPECT_EQ(word_in(own_ + "/c/0.log"), "text");
}

}  // namespace
}  // namespace kubus::kubelet
