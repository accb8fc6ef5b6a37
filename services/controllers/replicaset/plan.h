// The next step for a ReplicaSet. Pure; times are unix seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "bus/ports/clock.h"
#include "schemas/lib/object.h"
#include "services/controllers/pod_control.h"

namespace kubus::controllers::replicaset {

struct Observed {
  const Object& set;
  std::vector<Object> pods;  // its own, including those being adopted
  std::optional<PodFailure> failure;
  // Names of active Pods whose machine doesn't answer, and of those that get an early replacement.
  // A Pod that is only stranded is on a machine that shuts down, and may still serve.
  std::set<std::string_view> unreachable = {}, stranded = {};
};

struct Plan {
  std::vector<Object> remove;
  int create = 0;
  std::vector<int> numbers;         // of the new Pods, if the template has containers::kReplica
  std::vector<Object> replace;      // the stranded Pods that the last of the new ones replace
  std::string status_patch;         // "" : the status is current
  bool urgent = false;              // others wait for what the patch reports
  bus::Duration status_wait{};      // else: how long the patch waits for later changes
  std::optional<int64_t> retry_in;  // seconds until a Pod becomes available or may be replaced
};

Plan plan(const Observed& observed, int64_t now);

}  // namespace kubus::controllers::replicaset
