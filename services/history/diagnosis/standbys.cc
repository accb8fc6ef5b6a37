// The findings of standbys. The Problem is that of the claim, because the controller replaces a
// VolumeStandby whenever its nodes change.
#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::diagnosis {
namespace {

using standbys::Automatic;

struct StandbyFault {
  std::string impact;
  int64_t since = 0, grace_seconds = 0;
  std::string message = {};
};

Object standby_named_as(View& view, const Object& subject) {
  ObjectKey key = subject.key();
  key.kind = &standbys::kind();
  return view.find(key).value_or(Object());
}

std::optional<Object> source_of(View& view, const standbys::Standby& standby) {
  if (standby.source.empty()) return std::nullopt;
  return view.find({&schema::builtin_kind("", "Node"), "", standby.source});
}

// Returns why the claim is out of service until a person fails over. Without an automatic failover,
// the Problem of a dead node says that.
std::optional<StandbyFault> fault_of_source(const standbys::Standby& standby,
                                            const std::optional<Object>& node) {
  // A failover that isn't blocked ends within this time.
  constexpr int64_t kFailoverSeconds = 15;
  const standbys::State& state = standby.state;
  const standbys::AutomaticState& automatic = state.automatic;
  if (!state.has_copy() || state.phase == standbys::Phase::kAhead) return {};
  const bool is_down = node && inquiry::is_node_down(*node);
  if (automatic.state == Automatic::kDue) {
    return StandbyFault{is_down ? std::string(kSourceIsDown) + ", and its failover is blocked"
                                : "Its Pods are fenced, and its failover is blocked",
                        automatic.time, kFailoverSeconds, automatic.message};
  }
  if (!node || automatic.state == Automatic::kArmed) return {};
  if (is_down) {
    if (automatic.state == Automatic::kOff) return {};
    return StandbyFault{std::string(kSourceIsDown) + ", and it doesn't fail over by itself",
                        std::max(automatic.time, state.phase_time), kFailoverSeconds,
                        automatic.message};
  }
  const auto failed_at = inquiry::pool_failure_of(*node);
  if (!failed_at) return {};
  return StandbyFault{"Its node can't use its pool, but its standby has a copy",
                      std::max(*failed_at, automatic.time), kFailoverSeconds, state.message};
}

std::optional<StandbyFault> fault_of_standby(const Object& object, Moment& moment) {
  using standbys::Phase;
  constexpr int64_t kSwitchSeconds = 60, kObstacleSeconds = 300, kFirstCopySeconds = 3600;
  // Longer than most imports and restarts.
  constexpr int64_t kSuspendedSeconds = 600;
  constexpr int64_t kRefusedSeconds = 15;
  const standbys::Standby standby(object);
  const standbys::State& state = standby.state;
  const int64_t since = std::max(state.phase_time, creation_of(object));
  if (state.phase == Phase::kUnplaced)
    return StandbyFault{"No node suits its standby", since, kSwitchSeconds, state.message};
  if (state.phase == Phase::kAhead) {
    return StandbyFault{
        "Its Pods wait, because its standby has newer files", since, 0,
        state.message + ". " + standbys::choice_of_copies(object.key(), standby.source)};
  }
  if (state.phase == Phase::kBehind)
    return StandbyFault{"Its standby's copy has fallen behind", since, kSwitchSeconds,
                        state.message};
  if (state.differed_time > state.compared_time) {
    return StandbyFault{"Its standby's copy differed from its files", state.differed_time, 0,
                        "no later comparison has been equal yet; check the disks of both nodes"};
  }
  const standbys::AutomaticState& automatic = state.automatic;
  if (automatic.state == Automatic::kRefused) {
    return StandbyFault{"It can't fail over by itself", automatic.time, kRefusedSeconds,
                        automatic.message};
  }
  if (state.phase == Phase::kCopying) {
    if (!state.message.empty())
      return StandbyFault{"Its standby's first copy fails", since, kSwitchSeconds, state.message};
    if (!moment.reached(since + kFirstCopySeconds)) return {};
    return StandbyFault{"Its standby's first copy takes over an hour", since};
  }
  if (!state.obstacle.empty()) {
    return StandbyFault{"Its Pods couldn't start on its standby",
                        std::max(since, last_write_of(object)), kObstacleSeconds, state.obstacle};
  }
  if (automatic.state != Automatic::kSuspended) return {};
  return StandbyFault{"It wouldn't fail over by itself at the moment",
                      std::max(since, automatic.time), kSuspendedSeconds, automatic.message};
}

}  // namespace

Verdict check_standby(View& view, const Object& subject) {
  const Object object = standby_named_as(view, subject);
  if (!object) return {};
  const standbys::Standby standby(object);
  const std::optional<Object> node = source_of(view, standby);
  auto report = [&](Reason reason, const StandbyFault& fault, int64_t since) -> Verdict {
    if (!view.moment().lasted(since, fault.grace_seconds)) return {};
    Finding out = finding_of(subject, reason, fault.impact, fault.since);
    out.message = fault.message;
    return out;
  };
  if (const auto fault = fault_of_source(standby, node))
    return report(Reason::kFailoverNeeded, *fault, fault->since);
  const auto fault = fault_of_standby(object, view.moment());
  if (!fault) return {};
  int64_t since = fault->since;
  if (node && *node) {
    // The node has the Problem. After its return, the copy needs time to catch up.
    if (inquiry::is_node_down(*node)) return {};
    const auto* ready = condition_in(node->as<core::v1::Node>()->status(), "Ready", "True");
    since = std::max(since, ready->last_transition_time().value_or(0));
  }
  return report(Reason::kStandbyAtRisk, *fault, since);
}

Verdict check_failover(View& view, const Object& move) {
  const moves::Move status(move);
  if (!status.failover || !status.failover->is_automatic || status.phase != moves::kSucceeded ||
      view.moment().reached(status.phase_time + kReportSeconds))
    return {};
  return finding_of(move, Reason::kFailedOver,
                    fmt::format("The cluster has switched to a standby, and up to {} seconds of "
                                "writes are lost",
                                standbys::kLeaseSeconds),
                    status.phase_time);
}

// After a failover, the claim's next VolumeStandby has the new source.
Health health_of_source(View& view, const Object& claim) {
  const Object object = standby_named_as(view, claim);
  if (!object) return health_of_standby(view, claim);
  const standbys::Standby standby(object);
  const Object node = source_of(view, standby).value_or(Object());
  const bool works = !inquiry::is_node_down(node) && !inquiry::pool_failure_of(node) &&
                     standby.state.automatic.state != Automatic::kDue;
  return works ? Health::kProven : Health::kAwaited;
}

Health health_of_standby(View& view, const Object& claim) {
  const Object object = standby_named_as(view, claim);
  if (!object && claim.annotation(standbys::kWanted).value_or("false") == "false")
    return Health::kStopped;
  const bool works = object && standbys::Standby(object).state.has_copy() &&
                     !fault_of_standby(object, view.moment());
  return works ? Health::kProven : Health::kAwaited;
}

}  // namespace kubus::diagnosis
