#include "cli/compose/phases.h"

#include <fmt/format.h>

#include <ranges>

#include "cli/compose/readiness.h"
#include "cli/compose/selecting.h"
#include "cli/compose/summary.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::cli::compose {

bool runs_once(const ReleaseStep& step) {
  return step.workload != nullptr && (step.replaces || step.workload->object.at("kind") == "Job");
}

std::string service_of(const ReleaseStep& step) {
  return string_in(value_at(step.apply.manifest.value, "/metadata/labels"), kServiceLabel);
}

Result<Phases> phases_of(const ReleaseSteps& steps, const Trials& trials,
                         const std::vector<Object>& pods) {
  Phases out;
  std::set<std::string> needed, needed_early;
  std::set<ObjectName> read_early, read_later;
  for (const ReleaseStep& step : std::views::reverse(steps)) {
    if (step.workload == nullptr) continue;
    const std::string& name = step.workload->service;
    const bool runs = step.apply.before && !is_stopped(step.apply.before, pods);
    const bool is_early =
        runs_once(step) ? needed.contains(name) : !runs && needed_early.contains(name);
    if (!is_early && runs_once(step)) continue;
    if (is_early) out.early.insert(name);
    (is_early ? read_early : read_later).merge(sources_of(step.apply.manifest.value.as_object()));
    for (const Dependency& d : step.workload->after) {
      needed.insert(d.service);
      if (is_early || d.condition == Dependency::Condition::kHealthy)
        needed_early.insert(d.service);
    }
  }
  for (const ReleaseStep& step : steps) {
    const ObjectKey& key = step.apply.manifest.key;
    const ObjectName name{key.kind->kind, key.name};
    const bool is_early = out.early.contains(service_of(step)) || read_early.contains(name) ||
                          (!out.early.empty() && !key.kind->namespaced);
    const bool splits = is_early && read_later.contains(name) && step.apply.before &&
                        !changed_parts(step.apply.before, trials.at(key).object).empty();
    if (splits || (step.replaces && !runs_once(step))) {
      return Error(
          Code::kBadRequest,
          fmt::format("{} must {}, which one transaction can't do; make this change without "
                      "--atomic and --guard. Nothing was changed",
                      display_name(*key.kind, key.name),
                      splits ? "change before a Job runs" : "end before its successor starts"));
    }
    (is_early ? out.before : runs_once(step) ? out.after : out.transaction).push_back(step);
    // Its reader may be in a later phase, and wait for others of that.
    if (is_early) out.before.back().reader = nullptr;
  }
  return out;
}

}  // namespace kubus::cli::compose
