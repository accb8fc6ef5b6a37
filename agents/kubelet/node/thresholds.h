// Eviction thresholds, and the node's pressure conditions that follow from them. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agents/kubelet/node/gauges.h"
#include "bus/ports/clock.h"
#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// A quantity, or a percentage of the total.
struct Amount {
  std::string text;    // as written: "100Mi", "10%"
  int64_t number = 0;  // of a quantity
  double percent = 0;
  int64_t of(int64_t total) const;
};

struct Threshold {
  Signal signal = Signal::kMemory;
  Amount value;
  // Once Pods are evicted, this much more than `value` must be available to end that.
  Amount minimum_reclaim{};
  // Of a soft threshold: how long it must be crossed before Pods are evicted. nullopt: it is hard.
  std::optional<bus::Duration> grace{};

  int64_t of(int64_t total) const { return value.of(total); }
  std::string str() const;  // "memory.available<100Mi"
};

constexpr const char* kEvictionHard =
    "memory.available<100Mi,nodefs.available<10%,nodefs.inodesFree<5%,imagefs.available<15%,"
    "imagefs.inodesFree<5%,pid.available<5%";

// The texts of the options that describe thresholds; "" : none.
struct ThresholdTexts {
  std::string_view hard = "", soft = "";    // "memory.available<100Mi,nodefs.available<10%"
  std::string_view soft_grace_period = "";  // "memory.available=1m30s"; each soft one needs one
  std::string_view minimum_reclaim = "";    // "nodefs.available=500Mi"
};

// Returns the hard thresholds, then the soft ones. kBadRequest names the option and the part that
// is malformed.
Result<std::vector<Threshold>> parse_thresholds(const ThresholdTexts& texts);

// The name of what a signal measures, as in Kubernetes' messages: "ephemeral-storage".
const char* resource_of(Signal signal);

// The reason for each pressure condition of the Node; "" : there is no pressure.
struct Pressure {
  std::string memory, disk, pids;
  std::string disk_soon = {};  // a threshold of disk space, if less than twice as much is available
  // The signals whose thresholds are crossed now. A condition lasts longer than that.
  std::set<Signal> short_now = {};
  // Whether the file system of Signal::kNodeDisk is short of space or inodes now, or will be soon.
  bool node_disk_is_short = false;
  // The mount points of other file systems with volumes that are nearly full, the fullest first.
  std::vector<std::string> full_volume_disks = {};
  // What fills the node's disk if that is short, else the first of the others.
  std::string largest_volumes = {};
  bool any() const { return !memory.empty() || !disk.empty() || !pids.empty(); }
  friend bool operator==(const Pressure&, const Pressure&) = default;
};

class PressureConditions {
 public:
  // A condition ends when none of its thresholds has been crossed for `hold`. With `first_hold`,
  // that time starts there, and doubles up to `hold` whenever the shortage returns within two
  // `hold`s.
  PressureConditions(std::vector<Threshold> thresholds, bus::Duration hold,
                     bool warns_early = false, std::optional<bus::Duration> first_hold = {});

  // Returns the thresholds that call for evictions now, in the order of their signals.
  std::vector<Threshold> update(const Readings& now, bus::Instant at);
  const Pressure& pressure() const { return pressure_; }

  // Notes an eviction for a threshold that is crossed. `confined_ns` "": the Pod's namespace isn't
  // confined. If only confined Pods end a shortage, its condition ends with it, and holds on only
  // for their namespaces.
  void note_eviction(Signal signal, const std::string& confined_ns);
  Pressure pressure_only_for(std::string_view ns) const;

 private:
  struct Watched {
    Threshold threshold;
    std::optional<bus::Instant> since{};    // when it was crossed; nullopt: it isn't now
    std::optional<bus::Instant> crossed{};  // the last time
    bus::Duration hold{};                   // of the condition, after `crossed`
    bool evicts = false;
    std::set<std::string, std::less<>> evicted{};  // as in note_eviction(), since it was crossed
    bool is_of_confined() const { return !since && !evicted.empty() && !evicted.contains(""); }
    bool update(const Gauge& gauge, bus::Instant at);
  };
  bus::Duration hold_if_crossed(const Watched& watched, bus::Instant at) const;
  void update_warning(const Readings& now, bus::Instant at);

  std::vector<Watched> watched_;
  bus::Duration hold_, first_hold_;
  bool warns_early_;
  struct Warning {
    Threshold threshold;
    bus::Instant at;  // when the disk was last near it
  };
  std::optional<Warning> warning_;
  Pressure pressure_;
};

}  // namespace kubus::kubelet
