#include "services/history/diagnosis/health.h"

#include <algorithm>
#include <functional>

#include "schemas/batch/v1/batch_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/diagnosis/backends.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::diagnosis {
namespace {

Health proven_if(bool proof) {
  return proof ? Health::kProven : Health::kAwaited;
}

// Returns whether the Service has endpoints, or a selector, but no endpoint is ready.
bool lacks_ready_endpoint(View& view, const Object& service) {
  const View::Objects slices = view.slices(service).value_or(View::Objects());
  for (const Object& slice : slices) {
    for (const auto* endpoint : Elements(slice.as<discovery::v1::EndpointSlice>()->endpoints())) {
      if (!endpoint->conditions() || endpoint->conditions()->ready().value_or(true)) return false;
    }
  }
  return !slices.empty();
}

bool needs_no_pods(View& view, const Object& workload) {
  const std::string_view kind = workload.kind().builtin_name();
  if (kind == "CronJob") return true;
  if (kind == "Job" && condition_in(workload.as<batch::v1::Job>()->status(), "Complete", "True"))
    return true;
  return health_of_workload(view, workload) == Health::kStopped;
}

// A quick Job can end before its Pod is ready.
Health health_of_service(View& view, const Object& service) {
  if (!lacks_ready_endpoint(view, service)) return Health::kProven;
  const View::Objects workloads = workloads_behind(view, service);
  const bool is_idle =
      !workloads.empty() &&
      std::ranges::all_of(workloads, std::bind_front(needs_no_pods, std::ref(view)));
  return is_idle ? Health::kStopped : Health::kAwaited;
}

// Returns the Services of an Ingress or an HTTPRoute.
std::vector<ObjectKey> services_behind(const Object& route) {
  std::vector<ObjectKey> out;
  auto add = [&](JsonFields reference) {
    std::string ns = string_in(reference, "namespace");
    if (ns.empty()) ns = route.ns();
    out.push_back({&schema::builtin_kind("", "Service"), ns, string_in(reference, "name")});
  };
  const boost::json::value spec = codec::part_to_value(route.kind(), route.bytes(), "spec");
  add(object_in(object_in(spec, "defaultBackend"), "service"));
  for (const auto& rule : array_in(spec, "rules")) {
    for (const auto& reference : array_in(rule, "backendRefs")) add(reference);
    for (const auto& path : array_in(object_in(rule, "http"), "paths"))
      add(object_in(object_in(path, "backend"), "service"));
  }
  std::erase_if(out, [](const ObjectKey& key) { return key.name.empty(); });
  return out;
}

Health health_of_route(View& view, const Object& route) {
  return proven_if(std::ranges::none_of(services_behind(route), [&](const ObjectKey& key) {
    const Object service = view.find(key).value_or(Object());
    return service && lacks_ready_endpoint(view, service);
  }));
}

Health health_of_cron_job(View& view, const Object& cron_job, int64_t since) {
  const auto* status = cron_job.as<batch::v1::CronJob>()->status();
  if (get(status, &batch::v1::CronJobStatus::last_successful_time).value_or(0) >= since)
    return Health::kProven;
  Health out = cron_job.field("spec.suspend") == "true" ? Health::kStopped : Health::kUnknown;
  for (const Object& job : view.dependents(cron_job, schema::builtin_kind("batch", "Job"))) {
    const auto* of_job = job.as<batch::v1::Job>()->status();
    const auto* complete = condition_in(of_job, "Complete", "True");
    if (complete && complete->last_transition_time().value_or(0) >= since) return Health::kProven;
    if (!complete && !condition_in(of_job, "Failed", "True")) out = Health::kAwaited;
  }
  return out;
}

}  // namespace

View::Objects workloads_behind_route(View& view, const Object& route) {
  View::Objects out;
  for (const ObjectKey& key : services_behind(route)) {
    if (const Object service = view.find(key).value_or(Object()))
      std::ranges::move(workloads_behind(view, service), std::back_inserter(out));
  }
  return out;
}

Health health_of(View& view, const Object& subject, std::string_view reason, int64_t since) {
  const std::string_view kind = subject.kind().builtin_name();
  // The garbage collector may need a moment, and the end is then a deletion.
  if (subject.terminating()) return Health::kAwaited;
  if (is_custom(subject.kind())) return proven_if(!may_have_finding(subject));
  if (kind == "CronJob") return health_of_cron_job(view, subject, since);
  if (is_workload(subject.kind())) return health_of_workload(view, subject);
  if (kind == "Node")
    return proven_if(condition_in(subject.as<core::v1::Node>()->status(), "Ready", "True"));
  if (kind == "Subscription") return proven_if(subject.field("status.state") == "Active");
  if (reason == name_of(Reason::kStandbyAtRisk)) return health_of_standby(view, subject);
  if (reason == name_of(Reason::kFailoverNeeded)) return health_of_source(view, subject);
  // For the remaining reasons, the end of the finding is the proof: a new certificate, a backup.
  if (reason != name_of(Reason::kNoBackends) && reason != name_of(Reason::kNotServed))
    return Health::kProven;
  if (kind == "Service") return health_of_service(view, subject);
  return health_of_route(view, subject);
}

}  // namespace kubus::diagnosis
