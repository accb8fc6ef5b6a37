#include "cli/compose/trials.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>

#include "cli/apply/dependent_steps.h"
#include "cli/compose/admission.h"
#include "cli/compose/selecting.h"
#include "cli/compose/service.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/undo/request.h"

namespace kubus::cli::compose {
namespace {

bool needs_new_pods(const ReleaseStep& step) {
  return step.renews_pods || (step.workload->object.at("kind") == "Deployment" &&
                              value_at(fields_in(step.apply.before), "/status/replicas").is_null());
}

// Returns "FILE:LINE: " for an object of a service; otherwise "".
std::string line_of(const ReleaseSteps& steps, const ReleaseStep& step) {
  const bool is_ingress = step.apply.manifest.key.kind->builtin_resource() == "ingresses";
  for (const ReleaseStep& one : steps) {
    if (one.workload == nullptr || one.workload->service != service_of(step)) continue;
    const auto place = one.workload->places.find(is_ingress ? kDomainField : "");
    if (place != one.workload->places.end()) return place->second + ": ";
  }
  return "";
}

std::vector<std::string> images_of_workload(const boost::json::object& workload) {
  std::vector<std::string> out;
  for (const boost::json::value& container : all_containers(pod_spec_of(workload)))
    out.push_back(printable(text_in(container, "image")));
  return out;
}

}  // namespace

Result<Trials> try_steps(Session& session, const Place& place, ReleaseSteps* steps) {
  for (const ReleaseStep& step : *steps) {
    if (step.workload == nullptr || !needs_new_pods(step)) continue;
    if (Status s = check_admission(session, place, *step.workload); !s) return s.error();
  }
  auto outcomes = dry_run_steps(session, trial_steps(*steps), true);
  Trials out;
  for (size_t i = 0; i < steps->size(); ++i) {
    ReleaseStep& step = (*steps)[i];
    const ObjectKey& key = step.apply.manifest.key;
    if (!outcomes[i]) {
      return Error(outcomes[i].error().code, line_of(*steps, step) + key.name + ": " +
                                                 outcomes[i].error().message +
                                                 "; nothing was changed");
    }
    StepOutcome& outcome = out[key] = *std::move(outcomes[i]);
    if (outcome.verdict != std::string_view("configured") || step.renews_pods || !outcome.object)
      continue;
    // Its status may have changed since it was read, which makes it look configured.
    const auto tried = step_of(session, step.apply.manifest, {kFieldManager, true});
    const auto again = tried ? send_step(session, *tried, true) : tried.error();
    if (!again) continue;
    outcome.verdict = again->verdict;
    if (tried->before) step.apply.before = tried->before;
  }
  return out;
}

void warn_of_undone_images(Session& session, const ReleaseSteps& steps) {
  constexpr uint32_t kSearched = 200;  // versions, most of which change only the status
  for (const ReleaseStep& step : steps) {
    if (step.workload == nullptr || !step.renews_pods || !step.apply.before) continue;
    const auto wanted = images_of_workload(step.apply.manifest.value.as_object());
    if (wanted == images_of_workload(fields_in(step.apply.before))) continue;
    const auto versions =
        inquiry::versions_of(session, step.apply.manifest.key, {.limit = kSearched});
    if (!versions) continue;
    const auto last = std::ranges::find_if(*versions, [](const kit::EventView& event) {
      return std::ranges::any_of(strings_of(event->changed()),
                                 [](const std::string& path) { return path.ends_with("].image"); });
    });
    if (versions->end() - last < 2 || !undo::undone_by(*last)) continue;
    const boost::json::value undone = inquiry::value_of(*std::next(last));
    if (!undone.is_object() || images_of_workload(undone.get_object()) != wanted) continue;
    std::vector<std::string> images;
    for (const std::string& image : wanted)
      images.push_back(inquiry::own_image(image, inquiry::provenance_of(*std::next(last))));
    const bool has_commands = std::ranges::any_of(steps, runs_once);
    fmt::print(stderr, "Warning: {} gets the image {} again, which was undone at revision {}{}\n",
               step.workload->service, fmt::join(images, ", "), last->revision().value(),
               has_commands ? ". Commands that end, such as its migration, run again" : "");
  }
}

}  // namespace kubus::cli::compose
