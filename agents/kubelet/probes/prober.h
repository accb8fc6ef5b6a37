// Probes running containers: each on its own schedule, with a limited number of probes at once;
// those that time out don't delay the others. Loop thread only.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agents/kubelet/probes/checker.h"
#include "agents/kubelet/probes/health.h"
#include "bus/ports/ports.h"

namespace kubus::kubelet {

class Prober {
 public:
  struct Key {
    std::string uid, container;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  // A run of a container.
  struct Target {
    Checker::Where where;
    int64_t started_at = 0;  // unix nanoseconds
  };
  // The verdicts of one probe during a run.
  struct Results {
    uint64_t successful = 0, failed = 0, unknown = 0;
  };
  // Called for a failed probe, and when health() has changed.
  struct Handlers {
    std::function<void(const Key&, ProbeKind, const std::string& message)> failed;
    std::function<void(const Key&)> changed;
    // Returns whether a failure says nothing about the container's own health.
    std::function<bool(const Key&)> is_excused = {};
  };

  Prober(bus::Ports ports, Checker& checker, Handlers handlers);

  // Starts to probe a run, and stops for an earlier one of the same key.
  void watch(const Key& key, const Target& target, const Probes& probes, Health::Before before);
  // The container is being stopped: liveness no longer matters.
  void set_ending(const Key& key);
  void forget(const Key& key);
  void forget_pod(const std::string& uid);
  // Null: this run isn't probed.
  const Health* health(const Key& key, std::string_view container_id) const;
  // Has no entry for a probe before its first verdict.
  std::map<ProbeKind, Results> results(const Key& key) const;

 private:
  struct Run {
    Target target;
    Health health;
    uint64_t number = 0;
    std::array<bool, 3> slow = {};  // by ProbeKind: its last try timed out
    std::unique_ptr<bus::Timer> timer;
    std::map<ProbeKind, Results> results = {};
  };
  struct Try {
    Key key;
    uint64_t number = 0;  // of the run
    ProbeKind kind = ProbeKind::kLiveness;
  };
  // A queue with a limited number of probes at once. Commands cost the runtime more than
  // connections cost the network, and probes that timed out have queues of their own.
  struct Lane {
    size_t most, busy = 0;
    std::deque<Try> waiting;
  };

  Run* find(const Try& t);
  void schedule(const Key& key, Run& run);
  void on_due(const Key& key);
  Lane& lane_of(const Run& run, ProbeKind kind);
  void next(Lane& lane);
  void start(Lane& lane, const Try& t, Run& run);
  void on_verdict(Lane& lane, const Try& t, const Verdict& verdict);

  bus::Ports ports_;
  Checker& checker_;
  Handlers handlers_;
  std::map<Key, Run> runs_;
  Lane commands_{16}, slow_commands_{16}, connections_{256}, slow_connections_{256};
  uint64_t numbers_ = 0;
};

}  // namespace kubus::kubelet
