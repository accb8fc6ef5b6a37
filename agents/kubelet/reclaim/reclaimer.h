// Keeps a node usable: removes the files of deleted claims and unused images when their disk fills
// up, reports pressure, and under pressure frees what it can before it evicts Pods, one at a time.
// Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/node/gauges.h"
#include "agents/kubelet/node/node_agent.h"
#include "agents/kubelet/node/thresholds.h"
#include "agents/kubelet/reclaim/claim_watch.h"
#include "agents/kubelet/reclaim/eviction.h"
#include "agents/kubelet/reclaim/image_collector.h"
#include "agents/kubelet/reclaim/volume_watch.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

struct ReclaimOptions {
  std::vector<Threshold> thresholds;
  // Seconds for a Pod that a soft threshold evicts; negative: its own grace period.
  int64_t max_pod_grace = 0;
  bus::Duration hold_pressure = std::chrono::minutes(5);
  // See PressureConditions. Not set: each condition lasts for `hold_pressure`.
  std::optional<bus::Duration> first_hold = std::chrono::seconds(20);
  // Percentages of the images' disk: above `image_high`, images are removed down to `image_low`.
  int image_high = 85, image_low = 80;
  bus::Duration min_image_age = std::chrono::minutes(2);
  bool warns_early = false;  // see Pressure::disk_soon
};

// Returns how many bytes of the node's disk can be used before Pods are evicted, or before the kept
// files of deleted claims are deleted, if the disk has any. Pure.
int64_t spare_on_node_disk(const ReclaimOptions& options, const Readings& now, bool has_kept_files);

class Reclaimer {
 public:
  // All must outlive it.
  struct Edges {
    Runtime& runtime;
    std::shared_ptr<Gauges> gauges;
    NodeAgent& node;
    PodWorkers& workers;
    std::function<std::vector<Object>()> pods;                 // of this node
    std::function<bool(bool before_eviction)> drop_kept_logs;  // see Keeper
    VolumeWatch::Volumes volumes;
    IsConfined is_confined;
  };
  Reclaimer(bus::Ports ports, Edges edges, Identity identity, ReclaimOptions options);
  void start();

  const Pressure& pressure() const { return conditions_.pressure(); }
  // Returns how many bytes can be written to a directory without harm to Pods or kept volumes. The
  // directory must answer at once.
  int64_t spare_bytes(const std::string& directory) const;
  // Returns why the containers of a confined Pod must wait.
  Status check_start(const Object& pod) const;

 private:
  void on_timeout();
  void on_volumes();
  void stop_writer(const Object& pod, const std::string& why);
  void report_pressure();
  void retry_volumes();
  bool can_use_kept_space(const std::vector<Threshold>& crossed, const Readings& now) const;
  void collect_images(const Gauge& disk);
  void on_collected(int64_t wanted, const ImageCollector::Freed& freed);
  void relieve_next(const Readings& now);
  void measure(const Threshold& crossed, const Readings& now);
  void measure_on_disk(const Threshold& crossed, const Readings& now, PodsUse use);
  void evict(const Threshold& crossed, const Readings& now, PodsUse use);
  bool waits_for_eviction() const;
  int64_t grace_for(const Threshold& crossed, const Object& pod) const;
  std::vector<Object> candidates() const;

  bus::Ports ports_;
  Edges edges_;
  Identity identity_;
  ReclaimOptions options_;
  PressureConditions conditions_;
  ImageCollector images_;
  VolumeWatch volumes_;
  ClaimWatch claims_;
  std::vector<Threshold> untried_;       // the crossed ones after the one that is being relieved
  std::map<Signal, PodsUse> first_use_;  // since the signal has been short
  std::string image_dir_;
  bool busy_ = false, failed_before_ = false;
  std::optional<bus::Instant> collected_;
  bus::Instant next_eviction_;  // unless the last one's containers have ended before
  std::string evicted_;         // the uid of the last one
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
