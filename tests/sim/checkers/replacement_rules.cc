#include "tests/sim/checkers/replacement_rules.h"

#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/pods/replacement.h"
#include "services/controllers/nodelifecycle/plan.h"
#include "services/controllers/owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::sim {

ReplacementRules::ReplacementRules(Cluster& cluster, Chronicle& chronicle, Story& story)
    : cluster_(cluster), chronicle_(chronicle), story_(story) {
  chronicle.listen(
      [this](const kit::EventView& event, const Object& before) { on_event(event, before); });
}

void ReplacementRules::on_event(const kit::EventView& event, const Object& before) {
  std::string_view resource = text_of(event->resource());
  if (resource != "pods" && resource != "replicasets") return;
  Object now = event->type() == wire::EventType::Deleted ? Object() : *event.object();
  std::string uid(text_of(event->uid()));
  if (resource == "replicasets") {
    if (before && now && before.generation() != now.generation())
      scaled_[uid] = cluster_.world.now_ns();
    return;
  }
  if (!before) return check_creation(now);
  if (now && controllers::ready(before) != controllers::ready(now))
    readiness_changed_[uid] = cluster_.world.now_ns();
  if (controllers::active(before) && (!now || now.terminating()) &&
      text_of(event->actor()) == "controllers")
    check_deletion(before);
}

Object ReplacementRules::owner_of(const Object& object, const char* resource) const {
  if (!object) return {};
  return chronicle_.find({&schema::builtin_kind("apps", resource), std::string(object.ns()),
                          std::string(controllers::controller_of(object).name)});
}

bool ReplacementRules::is_recent(const Times& times, const Object& object) const {
  constexpr std::chrono::nanoseconds kMaxLag = std::chrono::seconds(5);
  auto at = times.find(object.uid());
  return at != times.end() && cluster_.world.now_ns() - at->second < kMaxLag.count();
}

void ReplacementRules::check_creation(const Object& pod) {
  if (pods::original_of(pod).empty()) return;
  story_.count("early replacement");
  Object owner = owner_of(owner_of(pod, "replicasets"), "deployments");
  boost::json::object spec = owner ? controllers::part_of(owner, "spec") : boost::json::object();
  if (number_in(object_in(object_in(spec, "strategy"), "rollingUpdate"), "maxSurge") == 0)
    story_.wrong("replacements", pod.key().str() + " replaces a Pod that must not run twice");
}

// A Pod on a dead machine counts whatever its status is: it may only be cut off.
void ReplacementRules::check_deletion(const Object& pod) {
  Object set = owner_of(pod, "replicasets");
  std::string node(controllers::node_of(pod));
  bool stranded = controllers::nodelifecycle::is_dead(
      chronicle_.find({&schema::builtin_kind("", "nodes"), "", node}));
  bool served = controllers::ready(pod) && !is_recent(readiness_changed_, pod);
  bool evicted =
      status_of_condition(pod.as<core::v1::Pod>()->status(), "DisruptionTarget") == "True";
  if (!set || evicted || !(stranded || served) || is_recent(scaled_, set)) return;
  if (stranded) story_.count("deletion of a replaced Pod");
  int64_t left = 0;
  for (const Object& other : chronicle_.all("pods", pod.ns())) {
    if (other.uid() == pod.uid() || !controllers::active(other) ||
        controllers::controller_of(other).uid != set.uid())
      continue;
    bool ready = controllers::ready(other) || is_recent(readiness_changed_, other);
    if (ready && pods::original_of(other) == pod.name()) return;
    if (ready || (stranded && controllers::node_of(other) == node)) ++left;
  }
  if (left < number_in(controllers::part_of(set, "spec"), "replicas"))
    story_.wrong("replacements", pod.key().str() + " is deleted before its replacement is ready");
}

}  // namespace kubus::sim
