// Reports the current usage of the node and its containers on request. CPU usage is averaged since
// an earlier request, up to a minute ago, or for a second; between requests nothing is measured.
// Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// One measurement; CPU times in nanoseconds.
struct UsageSample {
  int64_t at = 0;  // unix nanoseconds
  uint64_t node_cpu_ns = 0, node_memory_bytes = 0;
  std::vector<Usage> containers;
};
// Returns the thousandths of a core that two CPU times, `time` apart, amount to.
int64_t cpu_milli_between(uint64_t before, uint64_t now, int64_t time);
// Reads the node's own usage from the kernel.
UsageSample read_node_usage(int64_t now);

// Returns
// {"atMs","node":{"cpuMilli","memoryBytes","windowMs"},"pods":[{"namespace","name","windowMs",
// "containers":[{"name","cpuMilli","memoryBytes"}]}]}. `past` has one or more earlier measurements,
// the oldest first. A container that none of them has lacks cpuMilli. Pure.
boost::json::object usage_report(const std::vector<UsageSample>& past, const UsageSample& now);

// Drops the measurements that later ones needn't be compared with. Pure.
void drop_unneeded(int64_t now, std::vector<UsageSample>* past);

class UsageReporter {
 public:
  // Containers that have all of `labels` are counted.
  UsageReporter(bus::Ports ports, kit::Client& client, Runtime& runtime, std::string node,
                Labels labels);
  UsageReporter(const UsageReporter&) = delete;

 private:
  void on_request(const bus::Message& message);
  void look();
  void on_look(UsageSample sample, Result<std::vector<Usage>> containers);
  void answer(const boost::json::value& usage);

  bus::Ports ports_;
  kit::Client& client_;
  Runtime& runtime_;
  Labels labels_;
  std::vector<UsageSample> past_;
  std::map<std::string, bool> waiting_;  // reply subjects, and whether each expects JSON
  bool looking_ = false;
  std::unique_ptr<bus::Timer> timer_;
  std::unique_ptr<bus::Subscription> subscription_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
