#include "services/controllers/nodelifecycle/control_plane.h"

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

constexpr const char* kLabelled =
    R"({"metadata":{"name":"a","labels":{"node-role.kubernetes.io/control-plane":""}},"spec":{"taints":[{"key":"x","effect":"NoSchedule"}]}})";

TEST(ControlPlane, GetsItsRole) {
  EXPECT_EQ(control_plane_patch(node_of(R"({"metadata":{"name":"a"}})"), false, false),
            R"({"metadata":{"labels":{"node-role.kubernetes.io/control-plane":""}}})");
  EXPECT_EQ(control_plane_patch(node_of(kLabelled), false, false), "");
}

TEST(ControlPlane, IsTaintedOnceThereAreOtherNodes) {
  std::string patch = control_plane_patch(node_of(kLabelled), true, false);
  EXPECT_EQ(
      patch,
      R"({"spec":{"taints":[{"key":"x","effect":"NoSchedule"},{"key":"node-role.kubernetes.io/control-plane","effect":"NoSchedule"}]},"metadata":{"annotations":{"kubus.io/control-plane-tainted":"true"}}})");
  EXPECT_EQ(control_plane_patch(node_of(kLabelled), true, true), "") << "--schedulable";
}

TEST(ControlPlane, OnlyPrefersOtherNodesIfItIsInUse) {
  std::string patch = control_plane_patch(node_of(kLabelled), true, false, [] { return true; });
  EXPECT_NE(patch.find(R"(control-plane","effect":"PreferNoSchedule")"), std::string::npos)
      << patch;
}

TEST(ControlPlane, LosesItsTaintWithTheLastOtherNode) {
  Object node = node_of(
      R"({"metadata":{"name":"a","labels":{"node-role.kubernetes.io/control-plane":""},"annotations":{"kubus.io/control-plane-tainted":"true"}},
          "spec":{"taints":[{"key":"node-role.kubernetes.io/control-plane","effect":"NoSchedule"}]}})");
  EXPECT_EQ(
      control_plane_patch(node, false, false),
      R"({"spec":{"taints":[]},"metadata":{"annotations":{"kubus.io/control-plane-tainted":null}}})");
  EXPECT_EQ(control_plane_patch(node, true, true), control_plane_patch(node, false, false))
      << "the setting schedulable was turned on";
}

TEST(ControlPlane, DoesNotGetItsTaintTwice) {
  Object node = node_of(
      R"({"metadata":{"name":"a"},"spec":{"taints":[{"key":"node-role.kubernetes.io/control-plane","effect":"NoSchedule"}]}})");
  std::string patch = control_plane_patch(node, true, false);
  EXPECT_EQ(patch.find("NoSchedule"), patch.rfind("NoSchedule")) << patch;
}

TEST(ControlPlane, StaysOpenIfSomebodyRemovedTheTaint) {
  Object node = node_of(
      R"({"metadata":{"name":"a","labels":{"node-role.kubernetes.io/control-plane":""},"annotations":{"kubus.io/control-plane-tainted":"true"}}})");
  EXPECT_EQ(control_plane_patch(node, true, false), "");
}

}  // namespace
}  // namespace kubus::controllers::nodelifecycle
