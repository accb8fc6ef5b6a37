#include <fmt/format.h>
#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/csi.h"
#include "services/controllers/testing/process.h"

namespace kubus::controllers::volumeattachments {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr const char* kDiskId = "kubernetes.io/csi/disks.example.com^h1";

struct AttachmentsTest : ::testing::Test {
  AttachmentsTest() {
    node("a");
    node("b");
    volume("ReadWriteOnce");
    c.put("persistentvolumeclaims", "d",
          R"({"metadata":{"name":"data"},"spec":{"volumeName":"pv"}})");
  }
  static const schema::KindInfo& storage_kind(std::string_view resource) {
    return kit::testing::kind(resource, "storage.k8s.io");
  }
  void volume(const char* mode) {
    c.put("persistentvolumes", "",
          fmt::format(R"({{"metadata":{{"name":"pv"}},"spec":{{"accessModes":["{}"],"claimRef":)"
                      R"({{"namespace":"d","name":"data"}},"csi":{{"driver":"disks.example.com",)"
                      R"("volumeHandle":"h1"}}}}}})",
                      mode));
  }
  void node(const char* name, bool uses = false, const char* ready = "True",
            const char* taint = "other") {
    c.put("nodes", "",
          fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"taints":[{{"key":"{}","effect":)"
                      R"("NoSchedule"}}]}},"status":{{"volumesInUse":["{}"],"conditions":)"
                      R"([{{"type":"Ready","status":"{}"}}]}}}})",
                      name, taint, uses ? kDiskId : "other", ready));
    c.world.run_for(seconds(2));
  }
  void pod(const char* name, const char* node, const char* phase = "Pending") {
    c.put(
        "pods", "d",
        fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"nodeName":"{}","volumes":[{{"name":)"
                    R"("v","persistentVolumeClaim":{{"claimName":"data"}}}}]}},"status":)"
                    R"({{"phase":"{}"}}}})",
                    name, node, phase));
    c.world.run_for(seconds(2));
  }
  Object attachment(const char* node) {
    return c.store.find({&storage_kind("volumeattachments"), "",
                         storage::attachment_name({"disks.example.com", "h1"}, node)});
  }
  bool has_event(std::string_view words) {
    return std::ranges::any_of(c.store.state().objects(), [&](const auto& entry) {
      return entry.first.kind == &kit::testing::kind("events") &&
             entry.second.field("message").value_or("").find(words) != std::string::npos;
    });
  }

  kit::testing::Cluster c;
  testing::Process process{c.host("controllers").ports(), c.client_options("controllers"),
                           std::vector<std::string_view>{"volumeattachments"}};
};

TEST_F(AttachmentsTest, TheNodeListsAVolumeFromItsAttachmentUntilItIsUnused) {
  pod("p", "a");
  ASSERT_TRUE(attachment("a"));
  auto listed = [&] { return array_in(c.get("nodes", "", "a").at("status"), "volumesAttached"); };
  EXPECT_TRUE(listed().empty());
  boost::json::value done = codec::to_value(attachment("a").kind(), attachment("a").bytes());
  make_object(done.as_object(), "status")["attached"] = true;
  c.store.put(storage_kind("volumeattachments"), "", done);
  node("a", true);
  ASSERT_EQ(listed().size(), 1u);
  EXPECT_EQ(text_in(listed()[0], "name"), kDiskId);
  pod("p", "a", "Succeeded");
  c.world.run_for(minutes(10));
  EXPECT_TRUE(attachment("a")) << "a Ready node keeps what it uses";
  node("a");
  EXPECT_FALSE(attachment("a"));
  EXPECT_TRUE(listed().empty());
}

TEST_F(AttachmentsTest, AVolumeForOneNodeLeavesALostNodeAfterSixMinutes) {
  pod("p", "a");
  node("a", true, "Unknown");
  pod("q", "b");
  c.world.run_for(minutes(10));
  EXPECT_TRUE(has_event("Multi-Attach error: it is attached to the node a"));
  pod("p", "a", "Failed");
  c.world.run_for(minutes(5));
  EXPECT_FALSE(attachment("b"));
  c.world.run_for(minutes(2));
  EXPECT_FALSE(attachment("a"));
  EXPECT_TRUE(attachment("b"));
}

TEST_F(AttachmentsTest, ANodeOutOfServiceLosesItsVolumesAtOnce) {
  pod("p", "a");
  node("a", true, "Unknown", "node.kubernetes.io/out-of-service");
  ASSERT_TRUE(attachment("a"));
  pod("p", "a", "Failed");
  EXPECT_FALSE(attachment("a"));
}

TEST_F(AttachmentsTest, ASharedVolumeIsAttachedToEachNodeUnlessItsDriverNeedsNone) {
  volume("ReadWriteMany");
  pod("p", "a");
  pod("q", "b");
  EXPECT_TRUE(attachment("a") && attachment("b"));
  c.store.put(storage_kind("csidrivers"), "",
              kit::testing::parse(
                  R"({"metadata":{"name":"disks.example.com"},"spec":{"attachRequired":false}})"));
  c.world.run_for(seconds(2));
  EXPECT_FALSE(attachment("a") || attachment("b"));
}

}  // namespace
}  // namespace kubus::controllers::volumeattachments
