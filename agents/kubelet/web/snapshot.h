// Measures the node, its Pods and their containers on request; between requests nothing is
// measured. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/node/gauges.h"
#include "agents/kubelet/node/machine.h"
#include "agents/kubelet/web/cgroup_stats.h"
#include "agents/kubelet/workers/configs.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// Times are unix nanoseconds.
struct ContainerSnapshot {
  std::string id, name, image;  // name "": the sandbox
  int64_t started_at = 0;
  CgroupStats cgroup = {};
  uint64_t nano_cores = 0;
  FileUse own_files = {}, logs = {};
};

struct PodSnapshot {
  std::string ns, name, uid;
  int64_t started_at = 0;
  bool host_network = false;
  std::vector<ContainerSnapshot> containers = {};  // that run, and the sandbox
  CgroupStats total = {};                          // its CPU time includes containers that ended
  uint64_t nano_cores = 0;
  Interfaces interfaces = {};
};

struct NodeSnapshot {
  std::string name;
  Machine machine;
  int64_t at = 0, booted_at = 0;
  uint64_t cpu_ns = 0, nano_cores = 0, working_set = 0;
  Readings gauges;
  Interfaces interfaces;
  std::map<std::string, std::string> devices;  // "/dev/sda" by "8:0"
  std::vector<PodSnapshot> pods;
  bool incomplete = false;  // the runtime didn't report the containers' own files
};

// Computes the totals of Pods and the rates of CPU use from one snapshot to the next. Pure.
class CpuHistory {
 public:
  // A rate is the average since a snapshot at least five seconds ago, or since the start.
  void complete(NodeSnapshot* snapshot);

 private:
  struct Sample {
    int64_t at = 0;
    Counts cpu_ns;  // by container id; "": the node
  };
  Sample older_, newer_;
  struct PodTime {
    uint64_t total_ns = 0;
    Counts counted_ns;  // by container id
  };
  std::map<std::string, PodTime> pods_;  // by uid
};

class SnapshotTaker {
 public:
  struct Edges {
    Runtime& runtime;
    std::shared_ptr<Gauges> gauges;  // null: no file systems are measured
    // Returns the Pods that run, without measurements.
    std::function<std::vector<PodSnapshot>()> pods;
    std::string cgroups = "/sys/fs/cgroup";
  };
  using Done = std::function<void(const NodeSnapshot&)>;

  SnapshotTaker(bus::Ports ports, Edges edges, Identity identity, Machine machine);
  // Calls `done` later, unless this is destroyed. Requests that overlap share a measurement.
  void take(Done done);

 private:
  void measure(const Result<std::vector<Usage>>& usage, const std::string& image_dir);

  bus::Ports ports_;
  Edges edges_;
  Identity identity_;
  Machine machine_;
  CpuHistory history_;
  std::vector<Done> waiting_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
