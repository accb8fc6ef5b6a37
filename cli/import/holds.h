// Keeps imported workloads from starting until the old cluster has released their files. Pure.
//
// A held object has the label kHeld, and an annotation of that name with what `--finish` needs.
// Workloads are stopped through their own fields. Operators, autoscalers and Helm can revert that,
// so an admission policy also rejects every Pod that names a held claim.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/import/inventory.h"

namespace kubus::cli::moving {

inline constexpr std::string_view kHeld = "kubus.io/import-held";

// Stops `manifest`, which was made from `item`, if it must wait. Returns a note for the plan, or
// "".
std::string hold(const Item& item, const Inventory& old, json::value* manifest);

// The admission policy and its binding.
std::vector<json::value> guard_manifests();

// Pods count too.
bool is_workload(std::string_view resource);
// Returns the spec of the Pods in the spec of a workload.
const json::value& pod_spec_in(std::string_view resource, const json::value& spec);
// Returns whether a workload is scaled to 0 or suspended.
bool is_stopped(const Item& item);
// Returns the names of the claims that the Pods of a workload or Pod use in its cluster.
std::set<std::string> claims_used_by(const Item& item, const Inventory& cluster);
// Returns the path of a volume on its node, "SERVER:PATH" for NFS, or "".
std::string location_of(const json::value& volume_source);
// Returns the host names in a volume's node affinity.
std::set<std::string> hosts_of(const Item& volume);
// Returns the taints, with their remedies, that keep the Pods of a workload from all nodes of
// `cluster` that have one of these host names; nothing if one of them admits the Pods.
std::set<std::string> taints_against(const Item& workload, const std::set<std::string>& hosts,
                                     const Inventory& cluster);
// Returns the status that marks a Job as finished like `job`.
json::value final_status_of(const Item& job);

struct Handover {
  const Inventory& here;           // held objects, and all claims, volumes and nodes
  const Inventory* old;            // null: it isn't named or reachable
  bool old_is_stopped;             // the user's word; it counts if `old` is null or another cluster
  std::string this_host;           // of this machine's node; "": it has none
  std::set<std::string> accepted;  // paths that aren't checked
  // Returns why a path of this machine can't be used, or "".
  std::function<std::string(const std::string&)> check_path;
  std::string now;  // RFC 3339
};

struct Release {
  const Item* item = nullptr;
  std::set<std::string> obstacles;  // if there are any, the object stays held
  json::value status, patch;        // merge patches, in this order; `status` may be null
  std::string outcome;              // "started"
};

// Returns an entry for each held object, claims first.
std::vector<Release> plan_releases(const Handover& handover);

}  // namespace kubus::cli::moving
