// Decides which Pods to probe, and which of haproxy's servers get no requests because their Pod is
// silent. It needs no store, so it also works while the endpoints can't change. Pure.
//
// haproxy's own checks would probe every Pod from every node, would count a refused connection as a
// failure, and would leave a backend without servers.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agents/ingress/routing/model.h"

namespace kubus::ingress::visitors {

struct PodServer {
  std::string name;
  Endpoint endpoint;
  bool up = true;
};
// By backend.
using PodServers = std::map<std::string, std::vector<PodServer>>;

// Returns the servers with an endpoint in the answer to "show servers state".
PodServers parse_pod_servers(std::string_view answer);

class SilentPods {
 public:
  static constexpr size_t kMaxSamples = 64, kMaxSuspects = 256;

  // Returns the endpoints to probe in this round. The Pods of a machine usually share a /24, so one
  // of them is a sample for all. If one is silent, all are suspects. Within the limits above, those
  // come first that have waited longest.
  std::vector<Endpoint> choose(const PodServers& servers);
  // `silent`: those of the chosen endpoints that didn't answer.
  void record(const std::set<Endpoint>& silent);
  // If all servers of a backend are silent, all stay up: they may only be overloaded.
  std::vector<std::string> commands_for(const PodServers& servers) const;

 private:
  struct Probed {
    uint64_t round = 0;
    bool silent = false;
  };
  bool is_silent(const PodServer& server) const;

  std::map<Endpoint, Probed> probed_;
  std::map<std::string, uint64_t> sampled_;  // the last round of each network
  uint64_t round_ = 0;
};

}  // namespace kubus::ingress::visitors
