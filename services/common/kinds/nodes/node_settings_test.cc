#include "services/common/kinds/nodes/node_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kubus::nodes {
namespace {

using testing::HasSubstr;

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "accepted" : result.error().message;
}

TEST(NodeLabels, AreSortedByKey) {
  auto labels = parse_labels("topology.kubernetes.io/zone=a,disk=,node.kubernetes.io/pool=x");
  ASSERT_TRUE(labels) << labels.error().message;
  EXPECT_EQ(labels_text(*labels), "disk=,node.kubernetes.io/pool=x,topology.kubernetes.io/zone=a");
  EXPECT_TRUE(parse_labels("")->empty());
}

TEST(NodeLabels, ErrorsNameTheItem) {
  EXPECT_THAT(error_of(parse_labels("a=b,disk")), HasSubstr("KEY=VALUE, not \"disk\""));
  EXPECT_THAT(error_of(parse_labels("a=b,")), HasSubstr("KEY=VALUE"));
  EXPECT_THAT(error_of(parse_labels("a b=c")), HasSubstr("invalid key \"a b\""));
  EXPECT_THAT(error_of(parse_labels("a=b=c")), HasSubstr("invalid value \"b=c\""));
  EXPECT_THAT(error_of(parse_labels("a=b,a=c")), HasSubstr("a twice"));
  EXPECT_THAT(error_of(parse_labels("kubernetes.io/os=windows")), HasSubstr("from the machine"));
  EXPECT_THAT(error_of(parse_labels(std::string(300, ','))), HasSubstr("up to 256"));
  for (const char* reserved :
       {"node-role.kubernetes.io/worker=", "node-restriction.kubernetes.io/a=b", "x.k8s.io/a=b"})
    EXPECT_THAT(error_of(parse_labels(reserved)), HasSubstr("kubus label node")) << reserved;
}

TEST(NodeTaints, MayLackAValue) {
  std::string text = "gpu=yes:NoSchedule,gpu:NoExecute,node-role.kubernetes.io/edge:NoSchedule";
  auto taints = parse_taints(text);
  ASSERT_TRUE(taints) << taints.error().message;
  EXPECT_EQ(taints->front(), (Taint{"gpu", "yes", "NoSchedule"}));
  EXPECT_EQ(taints_text(*taints), text);
}

TEST(NodeTaints, ErrorsNameTheItem) {
  for (const char* bad : {"gpu", "gpu=yes", "gpu:Never", "gpu:NoSchedule-", "a:b:NoSchedule"})
    EXPECT_THAT(error_of(parse_taints(bad)), HasSubstr("KEY[=VALUE]:EFFECT")) << bad;
  EXPECT_THAT(error_of(parse_taints(":NoSchedule")), HasSubstr("invalid key"));
  EXPECT_THAT(error_of(parse_taints("a=1:NoExecute,a=2:NoExecute")), HasSubstr("twice"));
  EXPECT_THAT(error_of(parse_taints("node.kubernetes.io/out-of-service:NoExecute")),
              HasSubstr("control plane"));
}

TEST(ReservedResources, AddUp) {
  Reserved sum;
  ASSERT_TRUE(add_reserved("cpu=500m,memory=1Gi", &sum));
  ASSERT_TRUE(add_reserved("cpu=1", &sum));
  EXPECT_FALSE(add_reserved("memory=512m", &sum));
  EXPECT_EQ(sum.cpu_milli, 1500);
  EXPECT_EQ(sum.memory_bytes, 1 << 30);
  EXPECT_EQ(sum.disk_bytes, std::nullopt);
  for (const char* bad : {"cpu", "cpu=-1", "cpu=9E", "pid=100", "memory=much", "cpu=1,cpu=1"})
    EXPECT_FALSE(add_reserved(bad, &sum)) << bad;
}

}  // namespace
}  // namespace kubus::nodes
