#include "services/scheduler/bound_pod.h"

#include <gtest/gtest.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/random_value.h"
#include "services/common/kinds/placement/model/snapshot.h"
#include "services/common/kinds/storage/storage.h"
#include "services/scheduler/testing/build.h"

namespace kubus::scheduler {
namespace {

void expect_same_place(const Object& pod, const Object& trimmed) {
  Snapshot snapshot;
  PlacedPod a = placed_pod_of(pod, snapshot.names(), snapshot.pod_groups());
  PlacedPod b = placed_pod_of(trimmed, snapshot.names(), snapshot.pod_groups());
  auto fields = [](const PlacedPod& p) {
    return std::tie(p.load, p.pod_group, p.siblings, p.priority, p.since, p.uid, p.daemon,
                    p.terminating);
  };
  EXPECT_TRUE(fields(a) == fields(b));
  auto claims = [](const Object& of) {
    std::vector<std::string> out;
    for (const storage::PodClaim& claim : storage::claims_of(of)) out.push_back(claim.name);
    return out;
  };
  EXPECT_EQ(claims(pod), claims(trimmed));
}

TEST(BoundPod, CountsLikeTheWholePod) {
  const schema::KindInfo& kind = schema::builtin_kind("", "pods");
  auto trim = pod_trimmer();
  size_t whole = 0, kept = 0;
  for (uint64_t seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    boost::json::object value = codec::RandomValue(seed).table(*kind.type);
    make_object(value, "metadata")["name"] = "p";
    make_object(value, "spec")["nodeName"] = "n";
    Object pod = Object::trusted(kind, Payload(*codec::from_value(kind, value, nullptr)));
    expect_same_place(pod, trim(pod));
    whole += pod.bytes().size();
    kept += trim(pod).bytes().size();
  }
  EXPECT_LT(kept, whole / 2);
}

TEST(BoundPod, KeepsWhatSidecarsAndResizesNeed) {
  Object pod = testing::make("pods", R"({"metadata":{"name":"p","ownerReferences":[
      {"apiVersion":"apps/v1","kind":"DaemonSet","name":"d","uid":"u","controller":true}]},
    "spec":{"nodeName":"n","containers":[{"name":"c","resources":{"requests":{"cpu":"9"}}}],
      "initContainers":[{"name":"s","restartPolicy":"Always","ports":[{"hostPort":80}]}]},
    "status":{"conditions":[{"type":"PodResizePending","reason":"Infeasible"}],
      "containerStatuses":[{"name":"c","allocatedResources":{"cpu":"1"}}],
      "initContainerStatuses":[{"name":"s","allocatedResources":{"cpu":"2"}}]}})");
  expect_same_place(pod, pod_trimmer()(pod));
}

}  // namespace
}  // namespace kubus::scheduler
