// The paths through the Pod network that `kubus doctor` tries, and what their results mean. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "agents/machine/commands/doctor/checks.h"
#include "agents/machine/commands/doctor/probes.h"
#include "schemas/lib/base/range_list.h"

namespace kubus::machine::commands {

struct NetworkView {
  std::string node;                               // this machine's
  std::map<std::string, std::string> namespaces;  // of its Pods, by address
  bool hairpin = true;                            // whether a Pod reaches itself through a Service
  bool api_elsewhere = false;                     // whether other machines serve the API
  ip::ClusterRanges pod_ranges;
  // `pods` may lack those of other nodes: then the slices name some.
  std::vector<Object> pods, services, slices, policies;
  std::set<std::string, std::less<>> confined;  // the namespaces that the rule `network` binds
};

struct Path {
  std::string to;             // "the API", "Pods on b"
  bool ends_on_node = false;  // its packets pass the firewall's chains for input
  bool leaves_node = false;
  std::string component;          // whose log may explain a failure
  std::vector<Probe> tries = {};  // the path works if one passes
  // A failure counts only if all of these pass: they reach a Service's endpoints directly.
  std::vector<Probe> controls = {};
};

// Leaves out what a NetworkPolicy or a confinement may forbid. Their number is bounded.
std::vector<Path> paths_to_try(const NetworkView& view);

// kNotTried: the results prove nothing.
ProbeResult verdict_of(const std::vector<ProbeResult>& tries,
                       const std::vector<ProbeResult>& controls);

// `firewalls`: the output of `kubus-proxy --firewalls`. `logs`: their directory.
Finding finding_of(const Path& failed, const std::string& firewalls, const std::string& logs);

}  // namespace kubus::machine::commands
