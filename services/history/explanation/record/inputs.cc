// The objects that the subject of a problem depends on.
#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/custom_kind.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/record/scene.h"
#include "services/history/explanation/record/suspects.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

constexpr uint32_t kMaxOfKind = 16;
constexpr size_t kMaxInputs = 64;

// Kinds whose objects apply to Pods that don't name them.
struct Surrounding {
  const char *group, *resource;
};
constexpr Surrounding kSurroundings[] = {{"", "resourcequotas"},
                                         {"", "limitranges"},
                                         {"networking.k8s.io", "networkpolicies"},
                                         {"", "nodes"}};

void add_input(Input input, std::vector<Input>* inputs) {
  auto known = std::ranges::find(*inputs, input.key, &Input::key);
  if (known == inputs->end()) {
    if (inputs->size() < kMaxInputs && !input.key.name.empty()) inputs->push_back(std::move(input));
    return;
  }
  known->mounted |= input.mounted;
  known->read_once |= input.read_once;
  if (input.keys.empty() || known->keys.empty()) return known->keys.clear();
  known->keys.insert(known->keys.end(), input.keys.begin(), input.keys.end());
}

std::vector<references::Reference> references_in(const Case& problem) {
  // A Pod has more than its template: a service account, the claims of a StatefulSet.
  const Object& holder = problem.finding.pod ? problem.finding.pod : problem.workload;
  return references::references_of(holder.kind(), json_of(holder));
}

// The Pods of Compose read copies that never change. The history of the original has the edits.
ObjectKey original_of(Reader& reader, const ObjectKey& key) {
  constexpr const char* kProject = "kubus.io/compose-project";
  Object copy = key.name.find('.') == std::string::npos ? Object() : reader.get(key);
  auto name = copy ? copy.annotation("kubus.io/compose-copy-of") : std::nullopt;
  Object original = name ? reader.get({key.kind, key.ns, std::string(*name)}) : Object();
  return original && original.label(kProject) == copy.label(kProject) ? original.key() : key;
}

bool has_pods(const Case& problem) {
  return !references::pod_spec_of(problem.workload.kind(), json_of(problem.workload)).empty();
}

void add_surroundings(Reader& reader, const Case& problem, Revision at, std::vector<Input>* out) {
  std::string ns(problem.workload.ns());
  for (const Surrounding& one : kSurroundings) {
    const schema::KindInfo& kind = schema::builtin_kind(one.group, one.resource);
    if (weight_of(kind, problem.aspect) == 0) continue;
    for (const Object& object : reader.list(kind, ns, "", kMaxOfKind, at))
      add_input({object.key(), false, kind.builtin_resource() == "limitranges", {}}, out);
  }
}

}  // namespace

std::vector<ObjectKey> policies_named(Reader& reader, const Case& problem) {
  constexpr const char* kGroup = "admissionregistration.k8s.io";
  const diagnosis::Report& report = problem.finding.report;
  if (report.policy.empty() || report.binding.empty()) return {};
  std::vector<ObjectKey> out{
      {&schema::builtin_kind(kGroup, "validatingadmissionpolicies"), "", report.policy},
      {&schema::builtin_kind(kGroup, "validatingadmissionpolicybindings"), "", report.binding}};
  boost::json::object type = object_in(object_in(json_of(reader.get(out[0])), "spec"), "paramKind");
  boost::json::object ref = object_in(object_in(json_of(reader.get(out[1])), "spec"), "paramRef");
  const auto* kind =
      kind_of_owner(reader.kinds(), text_in(type, "apiVersion"), text_in(type, "kind"));
  if (kind == nullptr || !ref.contains("name")) return out;
  std::string ns(ref.contains("namespace") ? text_in(ref, "namespace") : problem.workload.ns());
  out.push_back({kind, kind->namespaced ? ns : "", string_in(ref, "name")});
  return out;
}

std::vector<Input> inputs_of(Reader& reader, const Case& problem, const Witness* witness) {
  std::vector<Input> out{{problem.workload.key(), true, false, {}}};
  // Admission adds volumes to a Pod that its template doesn't show.
  auto volumes = [](const Object& pod) {
    return array_in(object_in(json_of(pod), "spec"), "volumes").size();
  };
  bool admitted_differently = witness != nullptr && problem.finding.pod &&
                              volumes(witness->pod) != volumes(problem.finding.pod);
  for (references::Reference& one : references_in(problem)) {
    bool shapes_pod = admitted_differently && one.use == references::Use::kAdmission;
    if ((aspects_of(one.use) & problem.aspect) == 0 && !shapes_pod) continue;
    if (weight_of(*one.target.kind, problem.aspect) == 0) continue;
    bool once = one.use == references::Use::kEnvironment || one.use == references::Use::kFiles;
    add_input({once ? original_of(reader, one.target) : one.target, true, once, std::move(one.keys),
               one.use == references::Use::kFiles},
              &out);
  }
  const auto& missing = problem.finding.missing;
  if (missing && std::ranges::count(out, *missing, &Input::key) == 0)
    add_input({*missing, true, false, {}}, &out);
  if (!has_pods(problem)) {
    if (witness != nullptr) add_input({whole_of(reader, witness->pod), true}, &out);
    if (problem.workload.kind().builtin_resource() == "services")
      add_surroundings(reader, problem, {}, &out);
    return out;
  }
  if (problem.aspect == kAdmission) {
    ObjectKey ns{&schema::builtin_kind("", "namespaces"), "", std::string(problem.workload.ns())};
    add_input({ns, true, false, {}}, &out);
    for (const ObjectKey& key : policies_named(reader, problem)) add_input({key}, &out);
  }
  if (witness != nullptr && problem.aspect == kPlacement) {
    std::string node = witness->pod.field("spec.nodeName").value_or("");
    add_input({{&schema::builtin_kind("", "nodes"), "", node}, false, false, {}}, &out);
  }
  add_surroundings(reader, problem, {}, &out);
  if (witness != nullptr) add_surroundings(reader, problem, Revision(witness->started), &out);
  if (problem.finding.start == 0) return out;
  // What began the problem may have been deleted since.
  auto began = inquiry::revision_of(reader, {0, (problem.finding.start + 1) * kSecond});
  if (began && *began) add_surroundings(reader, problem, *began, &out);
  return out;
}

}  // namespace kubus::explanation
