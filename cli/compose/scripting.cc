#include "cli/compose/scripting.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "cli/compose/containers.h"
#include "cli/compose/pulling.h"
#include "cli/compose/readiness.h"
#include "cli/compose/selecting.h"
#include "cli/compose/summary.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cli::compose {
namespace {

using releasing::Action;

wire::RequestT request_with(std::unique_ptr<wire::OperationT> operation) {
  wire::RequestT out;
  out.operations.push_back(std::move(operation));
  return out;
}

bool is_claim(const ObjectKey& key) {
  return key.kind->builtin_name() == "PersistentVolumeClaim";
}

}  // namespace

releasing::Step& Scripter::add_without_undo(const ObjectKey& key, wire::RequestT request) {
  releasing::Step& step = script_.add_write(key, std::move(request));
  step.aside = true;
  return step;
}

void Scripter::report(const ReleaseStep& step, std::string_view verdict) {
  const ObjectKey& key = step.apply.manifest.key;
  const StepOutcome& trial = survey_.trials.at(key);
  const bool is_unchanged = verdict == "unchanged";
  for (const std::string& warning : trial.warnings) {
    script_.say("Warning: " + printable(warning),
                is_unchanged ? Line::Type::kNote : Line::Type::kWarning);
  }
  if (is_unchanged && style_ != Style::kEach) return;
  if (style_ != Style::kDifferences)
    return script_.say(fmt::format("{} {}", display_name(*key.kind, key.name), verdict));
  script_.say(change_line(key, verdict == "created" ? Object() : step.apply.before, trial.object,
                          step.apply.prunes));
}

void Scripter::add_preparations(const ReleaseSteps& steps, const Carrying& carrying) {
  for (const auto& [pod, volumes] : carrying.pods) {
    add_without_undo(
        pod, annotate_request(pod, {{containers::kKeepContainerFiles, "true"},
                                    {containers::kCarryVolumes, boost::json::serialize(volumes)}}));
  }
  for (const ReleaseStep& step : steps) {
    const ObjectKey& key = step.apply.manifest.key;
    // Such a claim gets the only copy, so no undo may delete it.
    const bool gets_files = is_claim(key) && carrying.nodes.contains(key.name);
    if (!gets_files && !step.outlasts_undo) continue;
    add_without_undo(key, request_with(operation_of(step.apply)));
    if (gets_files) {
      add_without_undo(
          key, annotate_request(key, {{storage::kSelectedNode, carrying.nodes.at(key.name)}}));
      script_.say(fmt::format("the running service's files move into the claim {}; an undo "
                              "wouldn't move them back",
                              key.name),
                  Line::Type::kNote);
    }
    if (step.outlasts_undo && is_claim(key)) report(step, "created");
  }
}

void Scripter::add_wait(const Workload& workload, Dependency::Condition condition) {
  if (workload.object.at("kind") == "CronJob") return;
  releasing::Step& step = script_.add_wait(Action::AwaitService, key_in(place_, workload.object));
  step.pod_selector = selector_of(place_, workload.service);
  step.readiness = readiness_of(workload, condition);
}

void Scripter::add_dependencies(const ReleaseStep& step, const std::set<std::string>* only_of) {
  const Workload* workload = step.workload != nullptr ? step.workload : step.reader;
  if (workload == nullptr) return;
  for (const Dependency& d : workload->after) {
    if (only_of != nullptr && !only_of->contains(d.service)) continue;
    if (!awaited_.emplace(d.service, d.condition).second) continue;
    const size_t index = script_.plan.steps.size();
    add_wait(*find_workload(translation_, d.service), d.condition);
    if (step.apply.before && index < script_.plan.steps.size())
      script_.remarks[index] = workload->service + " keeps its former release";
  }
}

void Scripter::add_passing_of_layers(const Object& before, const Object& after) {
  if (!keeps_layers(before, after)) return;
  if (value_at(fields_in(before), "/spec/strategy/type") == "RollingUpdate") {
    return script_.say(
        fmt::format("{} starts first, so it doesn't keep files outside of its volumes",
                    before.name()),
        Line::Type::kNote);
  }
  for (const Object& pod : pods_among(survey_.pods, before.name())) {
    releasing::Step& step = add_without_undo(
        pod.key(), annotate_request(pod.key(), {{containers::kCarryLayers, "true"}}));
    step.may_be_gone = step.may_be_forbidden = true;
  }
}

void Scripter::add_retirement(const Object& object) {
  const ObjectKey key = object.key();
  const ApplyStep deletion{.manifest = {"", key, nullptr}, .prunes = true, .before = object};
  script_.add_write(key, request_with(operation_of(deletion))).may_be_gone = true;
  script_.say(display_name(*key.kind, key.name) + " deleted");
  releasing::Step& end = script_.add_wait(Action::AwaitEnd, key);
  end.uid = object.uid();
  if (!pod_spec_of(fields_in(object)).empty()) end.pod_selector = selector_of(place_, key.name);
}

void Scripter::add_before_write(const ReleaseStep& step) {
  if (!step.renews_pods) return;
  const Object& before = step.apply.before;
  const std::vector<Object> pods = pods_among(survey_.pods, step.workload->service);
  if (before) {
    add_passing_of_layers(before, survey_.trials.at(before.key()).object);
    auto pinning = request_to_pin_images(before, step.workload->object, pods);
    if (pinning && !step.replaces) add_without_undo(before.key(), *std::move(pinning));
    return;
  }
  // After an interrupted `down`, the Pods of a deleted workload may still write to its volumes.
  const std::set<ObjectName> sources = sources_of(step.workload->object);
  if (std::ranges::count(sources, std::string("PersistentVolumeClaim"), &ObjectName::first) == 0)
    return;
  for (const Object& pod : pods) {
    if (pod.terminating()) script_.add_wait(Action::AwaitEnd, pod.key()).uid = pod.uid();
  }
}

void Scripter::add_start_of_containers(const ReleaseStep& step, const std::string& service,
                                       bool restarts) {
  const ContainerChange change{restarts ? ContainerChange::Kind::kRestart
                                        : ContainerChange::Kind::kStart};
  std::vector<Object> asked;
  for (const Object& pod :
       replicas_among(pods_among(survey_.pods, step.apply.before.name()), service)) {
    boost::json::object annotations = annotations_for(pod, service, change);
    if (annotations.empty()) continue;
    add_without_undo(pod.key(), annotate_request(pod.key(), std::move(annotations))).may_be_gone =
        true;
    asked.push_back(pod);
  }
  for (const Object& pod : asked) {
    releasing::Step& wait = script_.add_wait(Action::AwaitContainer, pod.key());
    wait.container = service;
    wait.uid = string_in(container_status(fields_in(pod), service), "containerID");
  }
  if (!asked.empty()) script_.say(service + (restarts ? " restarted" : " started"));
}

// Pods that stay may have stopped containers, or must restart with a service that they depend on.
void Scripter::add_after_write(const ReleaseStep& step) {
  const ObjectKey& key = step.apply.manifest.key;
  if (step.workload == nullptr) return;
  if (step.renews_pods) renewed_.insert(key.name);
  const bool is_scheduled = key.kind->builtin_name() == "CronJob";
  if (!step.apply.before || (step.renews_pods && !is_scheduled)) return;
  if (is_scheduled && value_at(fields_in(step.apply.before), "/spec/suspend") == true) {
    script_.add_write(key, kit::merge_patch_request(key, R"({"spec":{"suspend":false}})", {}));
    script_.say(fmt::format("the schedule of {} is resumed", key.name));
  }
  const bool restarts = format_in(step.workload->object) >= Format::kLikeDocker &&
                        key.kind->group == "apps" &&
                        std::ranges::any_of(step.workload->after, [&](const Dependency& d) {
                          return d.restarts && renewed_.contains(d.service);
                        });
  for (const auto& container : all_containers(pod_spec_of(step.workload->object)))
    add_start_of_containers(step, string_in(container, "name"), restarts);
}

void Scripter::add_each(const ReleaseSteps& steps) {
  for (const ReleaseStep& step : steps) {
    add_dependencies(step);
    add_before_write(step);
    if (step.replaces || step.apply.prunes) add_retirement(step.apply.before);
    if (step.apply.prunes) continue;
    const ObjectKey& key = step.apply.manifest.key;
    const std::string_view verdict = step.replaces ? "created" : survey_.trials.at(key).verdict;
    if (verdict != "unchanged") script_.add_write(key, request_with(operation_of(step.apply)));
    report(step, verdict);
    add_after_write(step);
  }
}

void Scripter::add_transaction(const Phases& phases, const ObjectKey& guard,
                               wire::RequestT guarding) {
  const ReleaseSteps& steps = phases.transaction;
  for (const ReleaseStep& step : steps) add_dependencies(step, &phases.early);
  for (const ReleaseStep& step : steps) add_before_write(step);
  auto changes = [&](const ReleaseStep& step) {
    return survey_.trials.at(step.apply.manifest.key).verdict != std::string_view("unchanged");
  };
  if (guard.kind != nullptr || std::ranges::any_of(steps, changes)) {
    std::vector<ObjectKey> subjects;
    for (const ReleaseStep& step : steps) {
      subjects.push_back(step.apply.manifest.key);
      guarding.operations.push_back(operation_of(step.apply));
    }
    script_.add_transaction(subjects, guard, std::move(guarding));
  }
  for (const ReleaseStep& step : steps)
    report(step, survey_.trials.at(step.apply.manifest.key).verdict);
  for (const ReleaseStep& step : steps) add_after_write(step);
}

}  // namespace kubus::cli::compose
