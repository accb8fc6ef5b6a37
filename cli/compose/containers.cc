#include "cli/compose/containers.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "cli/compose/readiness.h"
#include "cli/compose/scripting.h"
#include "cli/compose/selecting.h"
#include "cli/objects/command_group.h"
#include "cli/releases/submitting.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/pods/pods.h"
#include "services/history/releasing/readiness.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using ChangeKind = ContainerChange::Kind;

bool container_runs(const json::value& status) {
  return !value_at(status, "/state/running").is_null();
}

Status await_change(Session& session, const Object& before, const std::string& name, bool stops,
                    const Deadline& deadline) {
  const std::string run = string_in(container_status(fields_in(before), name), "containerID");
  Status done = await_object(session, before.key(), deadline, [&](const Object& pod) {
    if (!stops) return releasing::has_started_again(pod, name, run);
    return !pod || pod.terminating() || pods::is_finished(pod) ||
           !container_runs(container_status(fields_in(pod), name));
  });
  if (done || session.interrupted()) return done;
  return unchanged_container(before.key(), name, stops ? "stopped" : "started");
}

Status set_spec(Session& session, const Object& workload, const char* field, json::value value) {
  json::object patch;
  make_object(patch, "spec")[field] = std::move(value);
  auto sent = call_in_command(session,
                              kit::merge_patch_request(workload.key(), json::serialize(patch), {}));
  return sent ? Status() : sent.error();
}

// Replaces a Job by one of the same release.
Status repeat_job(Session& session, const Place& place, const Object& job) {
  constexpr int64_t kMaxRetirementSeconds = 300;  // its Pods have ended
  json::object manifest = fields_in(job);
  const json::value labels = value_at(manifest, "/metadata/labels");
  manifest["metadata"] = json::object{{"name", job.name()}, {"labels", labels}};
  if (Format format = format_in(fields_in(job)); format > Format::kPlain)
    set_format(format, &manifest);
  manifest["apiVersion"] = "batch/v1";
  manifest["kind"] = "Job";
  manifest.erase("status");
  make_object(manifest, "spec").erase("selector");
  make_object(pod_template_in(manifest), "metadata")["labels"] = labels;
  auto pods = pods_of(session, place, {});
  if (!pods) return pods.error();
  const Translation none;
  const Survey survey{.pods = *std::move(pods)};
  Script script{place.ns};
  script.plan.timeout_seconds = kMaxRetirementSeconds;
  Scripter scripter(place, none, survey, Style::kEach, &script);
  scripter.add_passing_of_layers(job, job);
  scripter.add_retirement(job);
  script.add_write(job.key(), apply_request(place, manifest));
  script.say(fmt::format("{} started", job.name()));
  return run_here(session, &script).status;
}

Status change_workload(Session& session, const Place& place, const Object& workload,
                       const std::set<std::string>& services, const ContainerChange& change,
                       const Deadline& deadline) {
  const json::object fields = fields_in(workload);
  for (const json::value& container : all_containers(pod_spec_of(fields))) {
    const std::string name = string_in(container, "name");
    if (!services.contains(name)) continue;
    if (change.kind != ChangeKind::kStop && workload.kind().builtin_resource() == "jobs" &&
        has_ended(session, place, workload))
      return repeat_job(session, place, workload);
    if (Status s = change_containers(session, place, workload, name, change, deadline); !s)
      return s;
  }
  return {};
}

std::set<std::string> affected_services(const Translation& translation,
                                        const std::vector<std::string>& named, ChangeKind kind) {
  std::set<std::string> out(named.begin(), named.end());
  for (const Workload& w : translation.workloads) {
    auto restarts = [&](const Dependency& d) { return d.restarts && out.contains(d.service); };
    if (named.empty()) out.insert(w.guests.begin(), w.guests.end());
    if (named.empty() || (kind == ChangeKind::kRestart && std::ranges::any_of(w.after, restarts)))
      out.insert(w.service);
  }
  if (kind != ChangeKind::kStart) return out;
  for (const Workload& w : only(translation, named, true).workloads) out.insert(w.service);
  return out;
}

}  // namespace

json::object annotations_for(const Object& pod, const std::string& name,
                             const ContainerChange& change) {
  const json::value status = container_status(fields_in(pod), name);
  const bool is_stopped = pod.annotation(containers::stop_annotation(name)) == "true";
  const bool has_completed = pod.annotation(containers::kKeepContainerFiles) &&
                             value_at(status, "/state/terminated/exitCode") == 0;
  if (change.kind == ChangeKind::kStart && !is_stopped && !has_completed) return {};
  json::object out{{containers::kKeepContainerFiles, "true"}, {containers::kStopSeconds, nullptr}};
  out[containers::restart_annotation(name)] = text_in(status, "containerID");
  out[containers::stop_annotation(name)] = nullptr;
  if (change.kind == ChangeKind::kStop) out[containers::stop_annotation(name)] = "true";
  if (change.grace_seconds) out[containers::kStopSeconds] = std::to_string(*change.grace_seconds);
  return out;
}

Error unchanged_container(const ObjectKey& pod, std::string_view name, std::string_view state) {
  return {Code::kTimeout,
          fmt::format("{} hasn't {}. Its node must be ready and have Kubus 0.4.0; see `kubus why "
                      "pod/{} -n {}`",
                      name, state, pod.name, pod.ns)};
}

std::vector<Object> replicas_among(std::vector<Object> pods, const std::string& service) {
  std::erase_if(pods, [&](const Object& pod) {
    return pod.terminating() || pods::is_finished(pod) || pod.annotation(containers::kAttended) ||
           container_named(as_workload(fields_in(pod)), service).is_null();
  });
  std::ranges::sort(pods, {}, [](const Object& pod) {
    return std::tuple(leading_integer<int>(pod.annotation(containers::kReplica).value_or("")),
                      pod.meta().creation_timestamp().value_or(0), pod.name());
  });
  return pods;
}

Result<std::vector<Object>> running_replicas(Session& session, const Place& place,
                                             const std::string& service, int64_t index) {
  auto all = pods_of(session, place, {});
  if (!all) return all;
  std::vector<Object> out;
  int64_t number = 0;
  for (const Object& pod : replicas_among(*std::move(all), service)) {
    number =
        leading_integer<int64_t>(pod.annotation(containers::kReplica).value_or(""), number + 1);
    if ((index == 0 || index == number) &&
        container_runs(container_status(fields_in(pod), service)))
      out.push_back(pod);
  }
  if (!out.empty()) return out;
  return Error(Code::kConflict,
               fmt::format("{}the service {} isn't running; `kubus compose ps` shows its state",
                           index == 0 ? "" : fmt::format("replica {} of ", index), service));
}

Status change_containers(Session& session, const Place& place, const Object& workload,
                         const std::string& service, const ContainerChange& change,
                         const Deadline& deadline) {
  constexpr const char* kDone[] = {"stopped", "started", "restarted"};
  const bool stops = change.kind == ChangeKind::kStop;
  const bool is_scheduled = workload.kind().builtin_resource() == "cronjobs";
  if (is_scheduled && (value_at(fields_in(workload), "/spec/suspend") == true) != stops) {
    if (Status s = set_spec(session, workload, "suspend", stops); !s) return s;
    fmt::print("the schedule of {} is {}\n", service, stops ? "suspended" : "resumed");
  }
  auto all = pods_of(session, place, {std::string(workload.name())});
  if (!all) return all.error();
  std::vector<Object> asked;
  for (const Object& pod : replicas_among(*std::move(all), service)) {
    json::object annotations = annotations_for(pod, service, change);
    if (annotations.empty()) continue;
    // After a restart, `undo last` still means the release.
    auto sent = call_without_undo(session, annotate_request(pod.key(), std::move(annotations)));
    if (!sent && sent.error().code != Code::kNotFound) return sent.error();
    asked.push_back(pod);
  }
  Status done;
  for (const Object& pod : asked) {
    if (done) done = await_change(session, pod, service, stops, deadline);
    if (done || change.kind == ChangeKind::kStart) continue;
    // A node of an earlier release would follow the request when it is upgraded.
    (void)call_without_undo(
        session, annotate_request(pod.key(), {{containers::stop_annotation(service), nullptr},
                                              {containers::restart_annotation(service), nullptr}}));
  }
  if (!done) return done;
  if (!asked.empty()) fmt::print("{} {}\n", service, kDone[static_cast<size_t>(change.kind)]);
  std::fflush(stdout);
  return {};
}

Status change_services(Session& session, const Place& place, const Translation& translation,
                       const std::vector<std::string>& services, const ContainerChange& change,
                       const Deadline& deadline) {
  begin_command_without_undo(session);
  auto running = workloads_of(session, place);
  if (!running) return running.error();
  const std::set<std::string> affected = affected_services(translation, services, change.kind);
  const bool starts = change.kind == ChangeKind::kStart;
  std::vector<Workload> order = translation.workloads;
  if (change.kind == ChangeKind::kStop) std::ranges::reverse(order);
  for (const Workload& w : order) {
    auto present = std::ranges::find(*running, w.service, &Object::name);
    if (starts && affected.contains(w.service)) {
      if (present == running->end() && (running->empty() || !services.empty()))
        return Error(Code::kConflict,
                     w.service + " has no container to start; run `kubus compose up`");
      for (const Dependency& d : w.after) {
        if (std::ranges::count(*running, d.service, &Object::name) == 0) continue;
        const Workload& other = *find_workload(translation, d.service);
        if (Status s = await_service(session, place, other, d.condition, deadline); !s) return s;
      }
    }
    if (present == running->end()) continue;
    if (Status s = change_workload(session, place, *present, affected, change, deadline); !s)
      return s;
  }
  return {};
}

}  // namespace kubus::cli::compose
