// The findings of standbys. The Problem is that of the claim, because the controller replaces a
// VolumeStandby whenever its nodes change.
#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::diagnosis {
namespace {

struct StandbyFault {
  const char* impact;
  int64_t since = 0, grace_seconds = 0;
  std::string message = {};
};

Object standby_named_as(View& view, const Object& subject) {
  ObjectKey key = subject.key();
  key.kind = &standbys::kind();
  return view.find(key).value_or(Object());
}

std::optional<StandbyFault> fault_of_standby(const Object& object, Moment& moment) {
  using standbys::Phase;
  constexpr int64_t kSwitchSeconds = 60, kObstacleSeconds = 300, kFirstCopySeconds = 3600;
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
  if (state.phase == Phase::kCopying) {
    if (!state.message.empty())
      return StandbyFault{"Its standby's first copy fails", since, kSwitchSeconds, state.message};
    if (!moment.reached(since + kFirstCopySeconds)) return {};
    return StandbyFault{"Its standby's first copy takes over an hour", since};
  }
  if (state.obstacle.empty()) return {};
  return StandbyFault{"Its Pods couldn't start on its standby",
                      std::max(since, last_write_of(object)), kObstacleSeconds, state.obstacle};
}

}  // namespace

Verdict check_standby(View& view, const Object& subject) {
  const Object object = standby_named_as(view, subject);
  const auto fault = object ? fault_of_standby(object, view.moment()) : std::nullopt;
  if (!fault) return {};
  int64_t since = fault->since;
  const ObjectKey source{&schema::builtin_kind("", "Node"), "", standbys::Standby(object).source};
  if (const Object node = source.name.empty() ? Object() : view.find(source).value_or(Object())) {
    // The node has the Problem. After its return, the copy needs time to catch up.
    if (inquiry::is_node_down(node)) return {};
    const auto* ready = condition_in(node.as<core::v1::Node>()->status(), "Ready", "True");
    since = std::max(since, ready->last_transition_time().value_or(0));
  }
  if (!view.moment().lasted(since, fault->grace_seconds)) return {};
  Finding out = finding_of(subject, Reason::kStandbyAtRisk, fault->impact, fault->since);
  out.message = fault->message;
  return out;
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
