#include "cli/compose/admission.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/compose/selecting.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/admission/confined.h"
#include "services/common/kinds/admission/security.h"

namespace kubus::cli::compose {
namespace {

Object namespace_of(Session& session, const Place& place) {
  auto found = session.get({&schema::builtin_kind("", "namespaces"), "", place.ns});
  return found ? *found : Object();
}

std::vector<confinement::Violation> confinement_against(const Object& ns,
                                                        const boost::json::object& workload) {
  return confinement::violations_of(ns, schema::builtin_kind("", "pods"),
                                    pod_template_of(workload));
}

std::vector<store::kinds::SecurityFinding> security_against(const Object& ns,
                                                            const boost::json::object& workload) {
  return store::kinds::find_violations(store::kinds::security_policy(ns, "enforce"),
                                       object_in(pod_template_of(workload), "metadata"),
                                       pod_spec_of(workload));
}

// Returns the line that has caused a finding, or else the line of the service.
std::string line_of_finding(const Workload& workload, std::string_view reason,
                            std::string_view detail) {
  static const std::vector<std::pair<std::string_view, std::string>> kFields{
      {confinement::kHostPort, "ports"},
      {confinement::kHostPath, "volumes"},
      {confinement::kVolumeType, "volumes"},
      {"privileged", "privileged"},
      {"seccompProfile", "security_opt"},
      {"non-default capabilities", "cap_add"},
      {"host namespaces", "network_mode"},
      {"host namespaces", "pid"},
      {"host namespaces", "ipc"}};
  for (const PublishedPort& port : workload.ports) {
    if (reason == confinement::kHostPort && detail == std::to_string(port.number))
      return port.place;
  }
  for (const MachinePath& path : workload.paths) {
    if (reason == confinement::kHostPath && detail == path.path) return path.place;
  }
  for (const auto& [its_reason, field] : kFields) {
    if (its_reason == reason && workload.places.contains(field)) return workload.places.at(field);
  }
  return workload.places.at("");
}

// A webhook may still correct the Pod, so the store decides.
Status try_pod(Session& session, const Place& place, const Workload& workload) {
  boost::json::object pod = pod_template_of(workload.object);
  pod["apiVersion"] = "v1";
  pod["kind"] = "Pod";
  make_object(pod, "metadata")["name"] = workload.service + "-trial";
  wire::RequestT request = apply_request(place, pod);
  request.dry_run = true;
  auto answer = session.call(std::move(request));
  return answer || answer.error().code != Code::kForbidden ? Status() : Status(answer.error());
}

Status check_service_in(const Object& ns, Session& session, const Place& place,
                        const Workload& workload) {
  auto refusal = [&](const auto& finding, const std::string& why) {
    return Error(Code::kForbidden,
                 fmt::format("{}: the service {} can't run: {}; nothing was changed",
                             line_of_finding(workload, finding.reason, finding.detail),
                             workload.service, why));
  };
  if (const auto found = confinement_against(ns, workload.object); !found.empty())
    return refusal(found.front(), confinement::refusal_text(place.ns, found));
  const auto found = security_against(ns, workload.object);
  if (found.empty() || value_at(workload.object, "/spec/replicas") == 0) return {};
  const Status tried = try_pod(session, place, workload);
  return tried ? tried : refusal(found.front(), tried.error().message);
}

}  // namespace

Status check_admission(Session& session, const Place& place, const Workload& workload) {
  const Object ns = namespace_of(session, place);
  return ns ? check_service_in(ns, session, place, workload) : Status();
}

Status check_admission(Session& session, const Place& place, const Translation& draft,
                       const ClusterFacts& facts) {
  const Object ns = namespace_of(session, place);
  if (!ns) return {};
  for (const Workload& workload : draft.workloads) {
    const auto running = facts.workloads.find(workload.service);
    if (running != facts.workloads.end() && !(confinement_against(ns, running->second).empty() &&
                                              security_against(ns, running->second).empty()))
      continue;
    if (Status s = check_service_in(ns, session, place, workload); !s) return s;
  }
  return {};
}

}  // namespace kubus::cli::compose
