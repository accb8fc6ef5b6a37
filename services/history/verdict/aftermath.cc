#include "services/history/verdict/aftermath.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/points.h"
#include "services/history/verdict/samples.h"

namespace kubus::verdict {
namespace {

bool has_started(const Object& pod) {
  const boost::json::value status = codec::part_to_value(pod.kind(), pod.bytes(), "status");
  auto has_run = [](const boost::json::value& container) {
    const boost::json::object& state = object_in(container, "state");
    return state.contains("running") || state.contains("terminated") ||
           object_in(container, "lastState").contains("terminated");
  };
  return std::ranges::any_of(array_in(status, "initContainerStatuses"), has_run) ||
         std::ranges::any_of(array_in(status, "containerStatuses"), has_run);
}

// A ReplicaSet is named after its Deployment, and a Job after its CronJob.
bool belongs_to(const Object& pod, const std::set<std::string>& workloads) {
  const auto* owner = controller_reference(pod);
  const std::string name(owner != nullptr ? text_of(owner->name()) : pod.name());
  return workloads.contains(name) || workloads.contains(name.substr(0, name.rfind('-')));
}

bool runs_pods(const schema::KindInfo& kind) {
  return kind.group == "apps" || kind.group == "batch" || kind.builtin_resource() == "pods";
}

}  // namespace

bool may_have_changed_data(inquiry::Source& source, const inquiry::Events& change,
                           const WatchList& watched) {
  const inquiry::Events command = entire_command(source, change);
  std::map<std::string, std::set<std::string>> workloads;  // by namespace
  for (const kit::EventView& event : command) {
    const ObjectKey key = key_of_change(event);
    // Nothing shows what an operator does, or which Pod replaces a deleted one.
    if (diagnosis::is_custom(*key.kind) ||
        (key.kind->builtin_resource() == "pods" && event->type() != wire::EventType::Added))
      return true;
    if (runs_pods(*key.kind)) workloads[key.ns].insert(key.name);
  }
  for (const auto& [key, one] : watched) {
    if (!one.configuration.empty()) workloads[key.ns].insert(key.name);
  }
  const auto range = inquiry::history_range(source);
  if (!range || command.empty()) return true;
  const Revision before(command.front().revision().value() - 1);
  bool has_run = false;
  for (const auto& [ns, names] : workloads) {
    std::set<std::string> created;
    auto inspect = [&](const kit::EventView& event) {
      if (event->type() == wire::EventType::Added) created.insert(string_of(event->name()));
      if (has_run || !created.contains(string_of(event->name()))) return Status();
      const Object pod = event.object().value_or(Object());
      has_run = !pod || inquiry::is_pruned(event) || (belongs_to(pod, names) && has_started(pod));
      return Status();
    };
    if (!inquiry::each_event(source, {"", "pods", ns, "", ""}, {before, range->newest}, inspect,
                             true))
      return true;
  }
  return has_run;
}

SiteHealth site_health(const Facts& facts, int64_t since) {
  constexpr int64_t kRecentSeconds = 20;
  constexpr double kMargin = 0.01;
  std::map<RuleName, requests::Tally> recent, earlier;  // both after the change
  for (bool tested : {false, true}) {
    for (const requests::Figures& one : tested ? facts.tests : facts.figures) {
      if (one.start < facts.changed_at) continue;
      auto& sums = one.start < std::max(since, facts.now - kRecentSeconds) ? earlier : recent;
      for (const auto& [place, tally] : one.rows) sums[{tested, one.route, place.rule}] += tally;
    }
  }
  SiteHealth out;
  uint64_t successes = 0;
  bool has_doubt = false;
  for (const auto& [name, rule] : samples_of(facts)) {
    if (!rule.watched || name.route.resource == "services" ||
        facts.limits_of(name.route).of(requests::Signal::kErrors).off)
      continue;
    // Visitors still ask for the pages that only the reverted version had.
    auto count = [&](const requests::Tally& tally) {
      const uint64_t bad = tally.errors() + (name.tested ? tally.missing_pages : 0);
      return requests::Sample{bad, bad + tally.successes()};
    };
    const requests::Sample now = count(recent[name]);
    out.has_requests = true;
    successes += now.all - now.bad;
    // The test requests may get another page than the one that has failed.
    has_doubt |= now.all == 0 && count(earlier[name]).bad >= requests::kMinBadRequests;
    const bool is_outage = !name.tested && now.bad > 0 && now.bad == now.all;
    if (!is_outage && !has_risen(now, count(sum_of(rule.baseline)), kMargin)) continue;
    has_doubt = true;
    if (now.bad < std::max(requests::kMinBadRequests, out.failures.bad)) continue;
    out.failing = name.key();
    out.failures = now;
  }
  out.works = !has_doubt && successes >= requests::kMinBadRequests;
  return out;
}

}  // namespace kubus::verdict
