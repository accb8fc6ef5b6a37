// The resource usage of Pods and nodes, as their kubelets measure it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/usage/stats.h"

namespace kubus::usage {

struct ContainerUsage {
  std::string name;
  std::optional<int64_t> cpu_milli;  // nullopt: measured only once so far
  int64_t memory_bytes = 0;
};

struct PodUsage {
  std::string ns, name;
  int64_t window_ms = 0;  // over which CPU usage is averaged
  std::vector<ContainerUsage> containers;
};

struct NodeUsage {
  std::string node;
  int64_t at_ms = 0;  // unix time of the measurement
  int64_t window_ms = 0, cpu_milli = 0, memory_bytes = 0;
  std::vector<PodUsage> pods;
};

// Reads the answer of a node's kubelet.
NodeUsage read_usage(const std::string& node, const boost::json::value& answer);

// Requests usage from kubelets. Loop thread only; destroying it cancels its requests.
class UsageReader {
 public:
  using Done = std::function<void(std::vector<NodeUsage>)>;

  UsageReader(bus::Ports ports, const kit::Client& client) : ports_(ports), client_(client) {}
  UsageReader(const UsageReader&) = delete;

  // Calls `done` later with the answers. Waits up to three seconds, but for a node that is silent
  // while others answer only once in half a minute.
  void read(const std::vector<std::string>& nodes, Done done);

 private:
  void on_stats(uint64_t id, const std::vector<std::string>& nodes, const Stats& stats);

  struct Pending {
    std::unique_ptr<StatsRequest> request;
    Done done;
    bus::Instant deadline;
  };
  bus::Ports ports_;
  const kit::Client& client_;
  std::map<std::string, bus::Instant> silent_;  // nodes, and until when nobody waits for them
  std::map<uint64_t, Pending> pending_;
  uint64_t last_id_ = 0;
};

}  // namespace kubus::usage
