// Which Pod is evicted when the node runs short of something, and which Pods it doesn't take then.
// Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/node/thresholds.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

// What Pods use now. Only what a signal needs is measured.
struct PodsUse {
  std::vector<Usage> containers;
  std::map<std::string, FileUse> files;  // volumes and logs, by the Pod's uid
  std::map<std::string, int64_t> tasks;  // by container id
  bool one_disk = true;
  std::set<std::string, std::less<>> confined = {};  // namespaces
  bool confined_claims_fill_disk = false;
};

struct ChosenPod {
  Object pod;
  std::string message;
};

// Returns the Pod to evict: one that uses more than it requests before others, then the one with
// the lowest priority, then the one that exceeds its requests most. Critical Pods are the last.
// nullopt: no Pod uses anything of it. But no Pod is evicted while a confined namespace uses more
// than the Pod's namespace, whatever their requests and priorities are.
//
// For a disk, only an eviction that helps is chosen: the Pod is among the fewest that end the
// shortage together, or its files have grown much since `earlier`, the use at the shortage's start.
// If the claims of a confined namespace have filled the disk, only such growth counts.
std::optional<ChosenPod> choose_eviction(const std::vector<Object>& pods, const PodsUse& use,
                                         const Threshold& crossed, const Gauge& gauge,
                                         const PodsUse* earlier = nullptr);

// Returns why the node doesn't take this Pod; "" : it does. Critical Pods are always taken. Under
// memory pressure, so are all with requests or a toleration.
std::string refusal_under(const Pressure& pressure, const Object& pod);

}  // namespace kubus::kubelet
