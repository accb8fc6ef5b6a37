#include "agents/machine/settings/restart_watch.h"

#include <algorithm>

namespace kubus::machine {
namespace {

ChildState child_named(const std::vector<ChildState>& children, const std::string& name) {
  auto found = std::ranges::find(children, name, &ChildState::name);
  return found == children.end() ? ChildState() : *found;
}

}  // namespace

RestartWatch::RestartWatch(const std::vector<ChildSpec>& before,
                           const std::vector<ChildSpec>& after,
                           const std::vector<ChildState>& running, bus::Instant now)
    : began_(now) {
  for (const ChildSpec& spec : after) {
    auto was = std::ranges::find(before, spec.name, &ChildSpec::name);
    if (was != before.end() && was->starts_like(spec)) continue;
    pid_t former = child_named(running, spec.name).pid;
    components_[spec.name] = {.former = former, .pid = former, .since = now};
  }
}

RestartWatch::Outcome RestartWatch::check(const std::vector<ChildState>& children,
                                          bus::Instant now) {
  // A component may end once or twice while another one that it needs restarts.
  constexpr int kMaxRestarts = 2;
  constexpr std::chrono::seconds kStableTime{2}, kStartTime{120};
  Outcome out;
  for (auto& [name, one] : components_) {
    ChildState child = child_named(children, name);
    if (one.first_restarts < 0) one.first_restarts = child.restarts;
    if (std::exchange(one.pid, child.pid) != child.pid) one.since = now;
    bool runs = child.pid != 0 && child.pid != one.former;
    if (child.restarts - one.first_restarts > kMaxRestarts ||
        (!runs && now - one.since > kStartTime))
      return {.stable = false, .failed = name};
    out.stable &= runs && now - one.since >= kStableTime;
  }
  return out;
}

}  // namespace kubus::machine
