#include "services/controllers/nodelifecycle/requested_taints.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::controllers::nodelifecycle {
namespace {

Object node_of(const std::string& text) {
  const schema::KindInfo& kind = schema::builtin_kind("", "nodes");
  auto bytes = codec::from_value(kind, kit::testing::parse(text), nullptr);
  return *Object::from(kind, Payload(*std::move(bytes)));
}

std::string patch_for(const std::string& requested, const std::string& added,
                      const std::string& taints) {
  return requested_taints_patch(node_of(
      R"({"metadata":{"name":"a","annotations":{"kubus.io/requested-taints":")" + requested +
      R"(","kubus.io/added-taints":")" + added + R"("}},"spec":{"taints":[)" + taints + "]}}"));
}

std::string patch_with(const std::string& added, const std::string& taints) {
  return R"({"metadata":{"annotations":{"kubus.io/added-taints":)" + added +
         R"(}},"spec":{"taints":[)" + taints + "]}}";
}

constexpr const char* kGpu = R"({"key":"gpu","value":"a","effect":"NoSchedule"})";

TEST(RequestedTaints, AreAddedOnce) {
  EXPECT_EQ(patch_for("gpu=a:NoSchedule", "gpu=a:NoSchedule", ""), "");
  EXPECT_EQ(patch_for("gpu=a:NoSchedule,b=c:NoExecute", "gpu=a:NoSchedule", ""),
            patch_with(R"("gpu=a:NoSchedule,b=c:NoExecute")",
                       R"({"key":"b","effect":"NoExecute","value":"c"})"));
}

TEST(RequestedTaints, NeverRemoveOrChangeATaint) {
  EXPECT_EQ(patch_for("", "gpu=a:NoSchedule", kGpu), patch_with("null", kGpu));
  EXPECT_EQ(patch_for("gpu=b:NoSchedule", "gpu=a:NoSchedule", kGpu),
            patch_with(R"("gpu=b:NoSchedule")", kGpu));
}

TEST(RequestedTaints, ThatAKubeletWouldRejectAreIgnored) {
  EXPECT_EQ(patch_for("node.kubernetes.io/out-of-service:NoExecute", "", ""), "");
  EXPECT_EQ(patch_for("?", "", ""), "");
}

}  // namespace
}  // namespace kubus::controllers::nodelifecycle
