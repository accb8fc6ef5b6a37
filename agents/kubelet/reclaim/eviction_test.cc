#include "agents/kubelet/reclaim/eviction.h"

#include <gtest/gtest.h>

#include "agents/kubelet/pods/model.h"
#include "agents/kubelet/testing.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kMib = 1 << 20;
constexpr Gauge kLow{50 * kMib, 8192 * kMib};

struct PodCase {
  std::string name;
  int64_t used = 0, requested = 0;  // MiB
  int32_t priority = 0;
  std::string ns = "d";  // those that begin with "c" are confined
};

Object pod_of(const PodCase& p, const std::string& more = "") {
  std::string memory = std::to_string(p.requested) + "Mi";
  return object_of(
      "pods", R"({"metadata":{"name":")" + p.name + R"(","namespace":")" + p.ns + R"(","uid":")" +
                  p.name + R"("},"spec":{)" + more + R"("priority":)" + std::to_string(p.priority) +
                  R"(,"containers":[{"name":"c","image":"i","resources":{"requests":)" +
                  R"({"memory":")" + memory + R"("}}}]},"status":{"qosClass":")" +
                  (p.requested > 0 ? "Burstable" : "BestEffort") + R"("}})");
}

Usage usage_of(const PodCase& p) {
  Usage out{p.name + "-c", {{kPodUid, p.name}, {kContainerName, "c"}}};
  out.memory_bytes = static_cast<uint64_t>(p.used * kMib);
  return out;
}

// Evicts one Pod after another; returns their names.
std::string order_of(std::vector<PodCase> pods) {
  std::string out;
  while (true) {
    std::vector<Object> objects;
    PodsUse use;
    for (const PodCase& p : pods) {
      objects.push_back(pod_of(p));
      use.containers.push_back(usage_of(p));
      if (p.ns.starts_with('c')) use.confined.insert(p.ns);
    }
    auto chosen =
        choose_eviction(objects, use, (*parse_thresholds({"memory.available<100Mi"}))[0], kLow);
    if (!chosen) return out;
    out += (out.empty() ? "" : " ") + std::string(chosen->pod.name());
    std::erase_if(pods, [&](const PodCase& p) { return p.name == chosen->pod.name(); });
  }
}

TEST(Eviction, CountsPodLevelRequests) {
  const PodCase within{"within", 500}, above{"above", 110, 100};
  std::vector<Object> objects{pod_of(within, R"("resources":{"requests":{"memory":"1Gi"}},)"),
                              pod_of(above)};
  PodsUse use;
  use.containers = {usage_of(within), usage_of(above)};
  auto chosen =
      choose_eviction(objects, use, (*parse_thresholds({"memory.available<100Mi"}))[0], kLow);
  ASSERT_TRUE(chosen);
  EXPECT_EQ(chosen->pod.name(), "above");
}

TEST(Eviction, AConfinedNamespaceGoesBeforeThoseThatUseLess) {
  const PodCase site{"site", 300};
  EXPECT_EQ(order_of({site, {"hog", 900, 1000, 5, "other"}}), "site hog");
  EXPECT_EQ(order_of({site, {"hog", 900, 1000, 5, "c1"}}), "hog site");
  EXPECT_EQ(order_of({{"site", 300, 0, 0, "c1"}, {"hog", 900, 1000, 5, "c2"}}), "hog site");
  EXPECT_EQ(order_of({site, {"a", 150, 200, 0, "c1"}, {"b", 200, 900, 0, "c1"}}), "b site a");
  EXPECT_EQ(order_of({{"hog", 900}, {"site", 300, 400, 0, "c1"}}), "hog site");
  EXPECT_EQ(order_of({{"low", 10, 0, 1, "c1"}, {"high", 900, 0, 5, "c1"}}), "low high");
}

TEST(Eviction, ManySmallPodsOfAConfinedNamespaceCountTogether) {
  std::vector<Object> pods;
  PodsUse use{.confined = {"c1"}};
  auto add = [&](const PodCase& p, int64_t amount) {
    pods.push_back(pod_of(p));
    use.containers.push_back(usage_of(p));
    use.files[p.name] = {amount * kMib, amount};
    use.tasks[p.name + "-c"] = amount;
  };
  add({"site"}, 100);
  for (int i = 0; i < 40; ++i) add({"small" + std::to_string(i), 0, 0, 5, "c1"}, 5);
  auto evicted = [&](const char* threshold, Gauge gauge) {
    auto chosen = choose_eviction(pods, use, (*parse_thresholds({threshold}))[0], gauge);
    return chosen ? std::string(chosen->pod.ns()) : "";
  };
  EXPECT_EQ(evicted("pid.available<10%", {99, 1000}), "c1");
  EXPECT_EQ(evicted("nodefs.available<10%", {90 * kMib, 1000 * kMib}), "c1");
  use.confined.clear();
  EXPECT_EQ(evicted("pid.available<10%", {99, 1000}), "d");
  EXPECT_EQ(evicted("nodefs.available<10%", {90 * kMib, 1000 * kMib}), "d");
}

TEST(Eviction, Order) {
  constexpr int32_t kCritical = 2'000'000'000;
  EXPECT_EQ(order_of({{"within", 90, 100}, {"above", 110, 100}}), "above within");
  EXPECT_EQ(order_of({{"low", 110, 100, 1}, {"high", 900, 100, 5}}), "low high");
  EXPECT_EQ(order_of({{"small", 110, 100}, {"large", 300, 250}, {"none", 20, 0}}),
            "large none small");
  EXPECT_EQ(order_of({{"within", 90, 100, -5}, {"above", 110, 100, 1000}}), "above within");
  EXPECT_EQ(order_of({{"critical", 900, 0, kCritical}, {"within", 90, 100, 7}}), "within critical");
  EXPECT_EQ(order_of({{"idle", 0, 0}, {"busy", 1, 100}}), "busy") << "nothing to gain from idle";
}

TEST(Eviction, TheMessageSaysWhoUsedWhat) {
  PodCase web{"web", 300, 100};
  PodsUse use{.containers = {usage_of(web)}};
  auto chosen =
      choose_eviction({pod_of(web)}, use, (*parse_thresholds({"memory.available<100Mi"}))[0], kLow);
  ASSERT_TRUE(chosen);
  EXPECT_EQ(chosen->message,
            "The node was low on resource: memory. Threshold quantity: 100Mi, available: 50Mi. "
            "Container c was using 300Mi, request is 100Mi, has larger consumption of memory. ");
}

TEST(Eviction, DisksAndProcessIdsHaveTheirOwnMeasures) {
  std::vector<Object> pods{pod_of({"files"}), pod_of({"layer"}), pod_of({"tasks"})};
  PodsUse use;
  for (const char* name : {"files", "layer", "tasks"})
    use.containers.push_back(usage_of({name, 0, 0}));
  use.files["files"] = {100 * kMib, 20};
  use.containers[1].disk_bytes = 50 * kMib;
  use.containers[1].inodes = 70;
  use.tasks["tasks-c"] = 900;
  auto first = [&](const char* threshold, bool one_disk) {
    use.one_disk = one_disk;
    auto chosen = choose_eviction(pods, use, (*parse_thresholds({threshold}))[0], {99, 1000});
    return chosen ? std::string(chosen->pod.name()) : "";
  };
  EXPECT_EQ(first("nodefs.available<10%", true), "files");
  EXPECT_EQ(first("imagefs.available<10%", true), "files");
  EXPECT_EQ(first("imagefs.available<10%", false), "layer");
  EXPECT_EQ(first("nodefs.inodesFree<10%", true), "layer");
  EXPECT_EQ(first("nodefs.inodesFree<10%", false), "files");
  EXPECT_EQ(first("pid.available<10%", true), "tasks");
}

// The disk has 1000 MiB and a threshold of 100 MiB. `used` of the Pods is that of their files.
std::string chosen_for_disk(int64_t available, const std::vector<PodCase>& pods,
                            const std::vector<PodCase>& earlier = {}) {
  std::vector<Object> objects;
  PodsUse now, before;
  for (const PodCase& p : pods) {
    objects.push_back(pod_of(p));
    now.files[p.name].bytes = p.used * kMib;
  }
  for (const PodCase& p : earlier) before.files[p.name].bytes = p.used * kMib;
  auto chosen = choose_eviction(objects, now, (*parse_thresholds({"nodefs.available<10%"}))[0],
                                {available * kMib, 1000 * kMib}, earlier.empty() ? &now : &before);
  return chosen ? std::string(chosen->pod.name()) : "";
}

TEST(Eviction, ForADiskOnlyOneThatHelps) {
  EXPECT_EQ(chosen_for_disk(50, {{"web", 1}, {"cache", 30}}), "") << "a claim has the rest";
  EXPECT_EQ(chosen_for_disk(99, {{"web", 2}}), "") << "it would help for a moment";
  EXPECT_EQ(chosen_for_disk(99, {{"a", 4}, {"b", 4}, {"c", 4}}), "") << "each frees too little";
  EXPECT_EQ(chosen_for_disk(0, {{"web", 1}}), "");
  EXPECT_EQ(chosen_for_disk(50, {{"web", 30, 0, -1}, {"hog", 500, 0, 9}}), "hog");
  EXPECT_EQ(chosen_for_disk(50, {{"enough", 70, 0, -1}, {"hog", 500, 0, 9}}), "enough");
  EXPECT_EQ(chosen_for_disk(50, {{"tiny", 1, 0, -1}, {"a", 40}, {"b", 30}}), "a") << "and then b";
}

TEST(Eviction, APodThatTakesTheRestOfAFullDiskIsStopped) {
  std::vector<PodCase> earlier{{"steady", 35}, {"writer", 1}};
  EXPECT_EQ(chosen_for_disk(40, {{"steady", 35}, {"writer", 11}}, earlier), "");
  EXPECT_EQ(chosen_for_disk(20, {{"steady", 35}, {"writer", 31}}, earlier), "writer");
}

TEST(Eviction, WhatANodeUnderPressureRefuses) {
  Pressure memory{.memory = "m"}, disk{.memory = "m", .disk = "d"};
  const std::string tolerates =
      R"("tolerations":[{"key":"node.kubernetes.io/memory-pressure","operator":"Exists"}],)";
  PodCase best_effort{"a"}, burstable{"b", 0, 10}, critical{"c", 0, 0, 2'000'001'000};
  EXPECT_EQ(refusal_under({}, pod_of(best_effort)), "");
  EXPECT_EQ(refusal_under(memory, pod_of(best_effort)),
            "The node had condition: [MemoryPressure]. ");
  EXPECT_EQ(refusal_under(memory, pod_of(best_effort, tolerates)), "");
  EXPECT_EQ(refusal_under(memory, pod_of(burstable)), "");
  EXPECT_EQ(refusal_under(disk, pod_of(burstable)),
            "The node had condition: [MemoryPressure DiskPressure]. ");
  EXPECT_EQ(refusal_under(disk, pod_of(critical)), "");
}

}  // namespace
}  // namespace kubus::kubelet
