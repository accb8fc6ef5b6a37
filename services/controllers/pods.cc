#include "services/controllers/pods.h"

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::controllers {
namespace {

constexpr std::string_view kCost = "controller.kubernetes.io/pod-deletion-cost";

const core::v1::PodStatus* status_of(const Object& pod) {
  return pod.as<core::v1::Pod>()->status();
}

bool is(const flatbuffers::String* s, std::string_view word) {
  return s && s->string_view() == word;
}

const core::v1::PodCondition* readiness(const Object& pod) {
  const auto* status = status_of(pod);
  if (!status || !status->conditions()) return nullptr;
  for (const auto* c : *status->conditions()) {
    if (is(c->type(), "Ready")) return c;
  }
  return nullptr;
}

}  // namespace

std::string_view node_of(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return spec && spec->node_name() ? spec->node_name()->string_view() : std::string_view();
}

bool active(const Object& pod) {
  return !pod.terminating() && !pods::is_finished(pod);
}

bool ready(const Object& pod) {
  const auto* c = readiness(pod);
  return c && is(c->status(), "True");
}

std::optional<int64_t> ready_since(const Object& pod) {
  const auto* c = readiness(pod);
  if (!c || !is(c->status(), "True")) return std::nullopt;
  return c->last_transition_time().value_or(0);
}

bool available(const Object& pod, int64_t min_ready_seconds, int64_t now) {
  auto since = ready_since(pod);
  // Clocks of machines may differ by an hour. A later time is from a clock that was ahead, and
  // waiting for it would stop a rollout for as long.
  constexpr int64_t kMaxSkew = 3600;
  return since &&
         (min_ready_seconds == 0 || *since + min_ready_seconds <= now || *since > now + kMaxSkew);
}

int restarts(const Object& pod) {
  const auto* status = status_of(pod);
  int most = 0;
  if (!status || !status->container_statuses()) return most;
  for (const auto* c : *status->container_statuses()) {
    most = std::max(most, c->restart_count().value_or(0));
  }
  return most;
}

bool waits_to_start(const Object& pod) {
  const auto* status = status_of(pod);
  if (!status || !status->phase() || is(status->phase(), "Pending")) return true;
  const auto* containers = status->container_statuses();
  return containers && std::any_of(containers->begin(), containers->end(), [](const auto* c) {
           return c->state() && c->state()->waiting();
         });
}

int32_t deletion_cost(const Object& pod) {
  return parse_integer<int32_t>(pod.annotation(kCost).value_or("")).value_or(0);
}

}  // namespace kubus::controllers
