// Workloads whose Pods keep running, but whose next Pod the API would refuse. Dry runs in the fork
// find them, so every rule of admission counts.
#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/codec.h"
#include "services/controllers/pod_control.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/verdict/watched.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

namespace json = boost::json;

json::object next_pod_of(const Object& workload) {
  json::value whole = codec::part_to_value(workload.kind(), workload.bytes(), "spec");
  const json::value& job = value_in(value_in(whole, "jobTemplate"), "spec");
  json::object pod = controllers::pod_from_template(
      workload, object_in(job.is_null() ? whole : job, "template"), "kubus-plan-next-pod");
  json::array& volumes = make_array(make_object(pod, "spec"), "volumes");
  for (const json::value& claim : array_in(whole, "volumeClaimTemplates")) {
    std::string_view name = text_in(object_in(claim, "metadata"), "name");
    if (std::ranges::count(volumes, name, [](const auto& v) { return text_in(v, "name"); }) == 0)
      volumes.push_back(
          json::object{{"name", name}, {"persistentVolumeClaim", {{"claimName", name}}}});
  }
  return pod;
}

// Returns why the fork refuses a new Pod of the workload; "" if it doesn't. A quota that is used up
// has room again once an old Pod has ended, and has a warning of its own.
Result<std::string> refusal_of_next_pod(inquiry::Source& controllers, const Object& workload) {
  auto request = kit::create_request(schema::builtin_kind("", "pods"), std::string(workload.ns()),
                                     next_pod_of(workload), {.return_object = false});
  if (!request) return request.error();
  request->dry_run = true;
  auto answer = controllers.call(*std::move(request));
  if (answer) return std::string();
  const Error& error = answer.error();
  if (error.code == Code::kTimeout) return error;
  bool passes = error.code == Code::kAlreadyExists ||
                error.message.find(phrase::kExceededQuota) != std::string::npos;
  return passes ? std::string() : error.message;
}

// Returns the namespaces in which the change can alter the admission of Pods; "": all.
std::set<std::string> namespaces_with_new_rules(const Trial& trial) {
  std::set<std::string> out;
  for (const auto& [id, span] : trial.record.spans) {
    const ObjectKey& key = id.first;
    std::string_view resource = key.kind->builtin_resource();
    if (!trial.written.contains(key) && !span.is_removed()) continue;
    if (resource == "namespaces") out.insert(key.name);
    if (verdict::is_admission_kind(*key.kind) || resource == "priorityclasses" ||
        resource == "runtimeclasses" || resource == "limitranges" || resource == "resourcequotas" ||
        resource == "serviceaccounts")
      out.insert(key.ns);
  }
  auto is_unserved = [](const Note& note) { return note.consequence.type == "WebhookUnserved"; };
  if (out.contains("") || std::ranges::any_of(trial.notes, is_unserved)) return {""};
  return out;
}

// Returns the workloads under new rules, and the changed ones that haven't tried a new Pod.
std::map<ObjectKey, Object> doubtful_workloads(Trial& trial) {
  std::map<ObjectKey, Object> out;
  std::set<std::string> namespaces = namespaces_with_new_rules(trial);
  std::set<ObjectKey> tried;
  for (const Span* span : trial.record.of(schema::builtin_kind("", "pods"))) {
    if (!span->first) tried.insert(trial.workload_of(span->last));
  }
  for (auto [group, resource] :
       {std::pair("apps", "deployments"), std::pair("apps", "statefulsets"),
        std::pair("apps", "daemonsets"), std::pair("batch", "cronjobs")}) {
    const schema::KindInfo& kind = schema::builtin_kind(group, resource);
    for (const std::string& ns : namespaces) {
      for (const Object& workload : trial.list(kind, ns)) out[workload.key()] = workload;
    }
    for (const Span* span : trial.record.of(kind)) {
      ObjectKey key = span->last.key();
      if (!span->deleted && trial.written.contains(key) && !tried.contains(key))
        out[key] = span->last;
    }
  }
  // A Problem has the refusal already.
  std::erase_if(out, [&](const auto& entry) {
    Object problem = trial.last_known(diagnosis::problem_key(entry.first));
    bool is_new = trial.record.problems.contains(diagnosis::problem_key(entry.first));
    std::string reason(problem && is_new ? problem.field("spec.reason").value_or("") : "");
    return entry.second.terminating() || reason == name_of(diagnosis::Reason::kPodsRefused) ||
           reason == name_of(diagnosis::Reason::kQuotaExceeded);
  });
  return out;
}

}  // namespace

Status note_next_pods(Trial& trial, const std::function<Result<Fork*>()>& unchanged) {
  if (trial.empties_node) return {};
  const Actor creator("controllers");
  std::unique_ptr<inquiry::Source> controllers = trial.fork.as_actor(creator);
  for (const auto& [key, workload] : doubtful_workloads(trial)) {
    auto refusal = refusal_of_next_pod(*controllers, workload);
    if (!refusal) return refusal.error();
    if (refusal->empty()) continue;
    auto fork = unchanged();
    if (!fork) return fork.error();
    if (auto was = inquiry::read_object((*fork)->admin(), key)) {
      auto former = refusal_of_next_pod(*(*fork)->as_actor(creator), *was);
      if (!former) return former.error();
      if (!former->empty()) continue;
    }
    std::string why = witness_of(
        trial, {.subject = key, .reason = diagnosis::Reason::kPodsRefused, .message = *refusal});
    trial.note("NextPodRefused", Level::kProblem, key,
               fmt::format("The next Pod of {} {} be refused{}.", trial.name(key), kWould,
                           why.empty() ? "" : fmt::format(" ({})", why)));
  }
  return {};
}

}  // namespace kubus::rehearsal
