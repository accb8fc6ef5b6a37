// LimitRanges: defaults of containers, and limits of containers, Pods and claims.
#include <gtest/gtest.h>

#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

struct LimitRanges : ::testing::Test {
  void limit(const std::string& item) {
    w.lookup.put("LimitRange", "golden", "limits",
                 json::parse(R"({"spec":{"limits":[)" + item + "]}}").as_object());
  }
  Result<json::object> create_pod(const std::string& containers, const std::string& more = "") {
    return w.create(World::kind("", "Pod"),
                    json::parse(R"({"metadata":{"name":"p"},"spec":{"containers":[)" + containers +
                                "]" + more + "}}"));
  }
  static std::string container(const std::string& resources) {
    return R"({"name":"c","image":"i","resources":{)" + resources + "}}";
  }
  static json::value claim(const char* size) {
    return json::parse(R"({"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"],)"
                       R"("resources":{"requests":{"storage":")" +
                       std::string(size) + "\"}}}}");
  }
  World w;
};

TEST_F(LimitRanges, FillWhatContainersLack) {
  limit(R"({"type":"Container","default":{"cpu":"1","memory":"1Gi"},)"
        R"("defaultRequest":{"cpu":"250m","memory":"1Gi"}})");
  auto pod = create_pod(container(R"("requests":{"cpu":"500m"})"),
                        R"(,"initContainers":[{"name":"i","image":"i"}])");
  ASSERT_TRUE(pod) << pod.error().message;
  json::value value(*pod);
  EXPECT_EQ(value.at_pointer("/spec/containers/0/resources"),
            json::parse(R"({"limits":{"cpu":"1","memory":"1Gi"},)"
                        R"("requests":{"cpu":"500m","memory":"1Gi"}})"));
  EXPECT_EQ(value.at_pointer("/spec/initContainers/0/resources/requests/cpu"), "250m");
  EXPECT_EQ(value.at_pointer("/metadata/annotations/kubernetes.io~1limit-ranger"),
            "LimitRanger plugin set: memory request for container c; cpu, memory limit for "
            "container c; cpu, memory request for init container i; cpu, memory limit for init "
            "container i");
  EXPECT_EQ(value.at_pointer("/status/qosClass"), "Burstable") << "the defaults count";
}

TEST_F(LimitRanges, OfOtherNamespacesDoNotMatter) {
  w.lookup.put("LimitRange", "default", "limits",
               json::parse(R"({"spec":{"limits":[{"type":"Container","default":{"cpu":"1"}}]}})")
                   .as_object());
  auto pod = create_pod(container(""));
  ASSERT_TRUE(pod) << pod.error().message;
  EXPECT_EQ(json::value(*pod).at_pointer("/spec/containers/0/resources"), json::object());
}

TEST_F(LimitRanges, BoundContainers) {
  limit(R"({"type":"Container","min":{"cpu":"100m"},"max":{"cpu":"2"},)"
        R"("maxLimitRequestRatio":{"cpu":"4"}})");
  auto refused = [&](const std::string& resources) {
    return refusal(create_pod(container(resources)));
  };
  const std::string start = "pods \"p\" is forbidden: ";
  EXPECT_EQ(refused(R"("requests":{"cpu":"1"},"limits":{"cpu":"2"})"), "");
  EXPECT_EQ(refused(R"("requests":{"cpu":"50m"},"limits":{"cpu":"200m"})"),
            start + "minimum cpu usage per Container is 100m, but request is 50m");
  EXPECT_EQ(refused(R"("requests":{"cpu":"1"},"limits":{"cpu":"3"})"),
            start + "maximum cpu usage per Container is 2, but limit is 3");
  EXPECT_EQ(refused(R"("requests":{"cpu":"300m"},"limits":{"cpu":"1500m"})"),
            start +
                "cpu max limit to request ratio per Container is 4, but provided ratio is "
                "5.000000");
  EXPECT_EQ(refused(""),
            start +
                "[minimum cpu usage per Container is 100m.  No request is specified, maximum "
                "cpu usage per Container is 2.  No limit is specified, cpu max limit to request "
                "ratio per Container is 4, but no request is specified or request is 0]");
}

TEST_F(LimitRanges, BoundPodsAsAWhole) {
  limit(R"({"type":"Pod","max":{"memory":"1Gi"}})");
  std::string half = R"({"name":"a","image":"i","resources":{"limits":{"memory":"600Mi"}}})";
  EXPECT_EQ(refusal(create_pod(half)), "");
  EXPECT_EQ(refusal(create_pod(half + R"(,{"name":"b","image":"i","resources":)"
                                      R"({"limits":{"memory":"600Mi"}}})")),
            "pods \"p\" is forbidden: maximum memory usage per Pod is 1Gi, but limit is 1200Mi");
}

TEST_F(LimitRanges, NameEachViolationOnceAndInOrder) {
  limit(R"({"type":"Container","max":{"cpu":"1"}})");
  auto container = [](const std::string& name, const std::string& cpu) {
    json::object resources{{"limits", json::object{{"cpu", cpu}}}};
    return json::serialize(json::object{{"name", name}, {"image", "i"}, {"resources", resources}});
  };
  std::string all = container("a", "3");
  for (const std::string& next : {container("b", "2"), container("c", "3")})
    all.append(",").append(next);
  EXPECT_EQ(refusal(create_pod(all)),
            "pods \"p\" is forbidden: [maximum cpu usage per Container is 1, but limit is 3, "
            "maximum cpu usage per Container is 1, but limit is 2]");
}

TEST_F(LimitRanges, BoundClaims) {
  const KindInfo& claims = World::kind("", "PersistentVolumeClaim");
  auto small = w.create(claims, claim("1Gi"));
  ASSERT_TRUE(small) << small.error().message;
  limit(R"({"type":"PersistentVolumeClaim","min":{"storage":"2Gi"},"max":{"storage":"4Gi"}})");
  const std::string start = "persistentvolumeclaims \"data\" is forbidden: ";
  EXPECT_EQ(refusal(w.create(claims, claim("1Gi"))),
            start + "minimum storage usage per PersistentVolumeClaim is 2Gi, but request is 1Gi");
  EXPECT_EQ(refusal(w.create(claims, claim("5Gi"))),
            start + "maximum storage usage per PersistentVolumeClaim is 4Gi, but request is 5Gi");
  EXPECT_EQ(refusal(w.create(claims, claim("3Gi"))), "");
  json::value labelled = with(*small, "/metadata/labels", json::object{{"a", "b"}});
  EXPECT_EQ(refusal(w.update(claims, *small, labelled)), "") << "its size is the same as before";
}

}  // namespace
}  // namespace kubus::store::kinds
