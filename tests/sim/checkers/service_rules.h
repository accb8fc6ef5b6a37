// Checks which Pods are in service. Only the Pods of machines that were off or unplugged leave
// their Services while they are Ready, and never the last ones.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "tests/sim/checkers/chronicle.h"

namespace kubus::sim {

class ServiceRules {
 public:
  ServiceRules(Cluster& cluster, Chronicle& chronicle, Story& story);
  // From now on, endpoints must follow the failure and the return of a machine within this time.
  // The Pods of a machine that has rebooted must not return before they run.
  void expect_within(std::optional<bus::Duration> time) { within_ = time; }
  // Call it ten times a second.
  void look();
  // Call it when the cluster is idle: no machine may be out of service.
  void check_end();

 private:
  struct MachineState {
    bool works = true, has_failed = false;
    int64_t since_ns = 0;  // of `works`
  };

  void on_event(const kit::EventView& event, const Object& before);
  void check_node(const Object& node, const Object& before);
  void check_last_endpoints(const Object& slice, const Object& before);
  void check_in_time(const Object& slice);

  Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  std::optional<bus::Duration> within_;
  std::map<std::string, MachineState, std::less<>> machines_;
  std::map<std::string, int64_t> firewall_since_ns_;            // by machine, of its first one
  std::map<std::string, int64_t, std::less<>> ready_since_ns_;  // of Pods that are, by uid
  std::set<std::string, std::less<>> interrupted_;  // uids of Pods that stopped being so
};

}  // namespace kubus::sim
