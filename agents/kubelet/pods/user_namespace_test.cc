#include "agents/kubelet/pods/user_namespace.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <set>
#include <string>

#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

class UserIds : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(dir_.data()), nullptr);
    pool_ = {dir_ + "/claims", {dir_ + "/subuid"}, 10 * kIdsPerPod, 3};
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  std::string pod(const std::string& name) {
    std::filesystem::create_directories(dir_ + "/" + name);
    return dir_ + "/" + name;
  }
  uint32_t claim(const std::string& name) {
    auto id = claim_ids(pod(name), pool_);
    return id ? *id : 0;
  }

  std::string dir_ = ::testing::TempDir() + "user-ids-XXXXXX";
  IdPool pool_;
};

TEST_F(UserIds, PodsOfAllClustersGetDifferentRangesAndKeepThem) {
  uint32_t a = claim("one/a"), b = claim("two/a"), c = claim("two/b");
  EXPECT_EQ((std::set{a, b, c}), (std::set{10 * kIdsPerPod, 11 * kIdsPerPod, 12 * kIdsPerPod}));
  EXPECT_EQ(claim("two/a"), b);
  EXPECT_EQ(*ids_of(pod("two/a")), b);
  EXPECT_EQ(claim_ids(pod("late"), pool_).error().code, Code::kUnavailable);
  EXPECT_FALSE(ids_of(pod("late")));
  release_ids(pod("two/a"), pool_);
  EXPECT_EQ(claim("late"), b);
}

TEST_F(UserIds, APodGetsAnotherRangeIfItsOwnWasTakenAfterAReboot) {
  uint32_t before = claim("a");
  std::filesystem::remove_all(pool_.claims);
  for (const char* name : {"b", "c", "d"}) ASSERT_NE(claim(name), 0U);
  release_ids(pod("a"), pool_);
  EXPECT_EQ(claim("a"), 0U);
  release_ids(pod(claim("b") == before ? "c" : "b"), pool_);
  EXPECT_NE(claim("a"), 0U);
  EXPECT_NE(claim("a"), before);
}

TEST_F(UserIds, DelegatedIdsAreSkipped) {
  ASSERT_TRUE(write_file(dir_ + "/subuid", "ann:100000:555361\nnonsense\nbob:786432:1\n"));
  EXPECT_EQ(claim("a"), 11 * kIdsPerPod);
  EXPECT_EQ(claim("b"), 0U);
}

TEST(UserNamespaces, NeedAHandlerThatReportsThem) {
  EXPECT_FALSE(check_user_namespaces({}, ""));
  std::vector<RuntimeHandler> handlers{{"", true}, {"crun", false}};
  EXPECT_TRUE(check_user_namespaces(handlers, ""));
  EXPECT_FALSE(check_user_namespaces(handlers, "crun"));
  EXPECT_FALSE(check_user_namespaces(handlers, "runsc"));
}

}  // namespace
}  // namespace kubus::kubelet
