// The objects that the subject of a problem depends on.
#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/history/explanation/changes.h"
#include "services/history/explanation/suspects.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

constexpr uint32_t kMaxOfKind = 16, kMaxServices = 500;
constexpr size_t kMaxInputs = 64, kMaxOwners = 3;

// Kinds whose objects apply to Pods that don't name them.
struct Surrounding {
  const char *group, *resource;
  const char* clue = nullptr;  // only if the clues have this word
};
constexpr Surrounding kSurroundings[] = {
    {"", "resourcequotas"},
    {"", "limitranges"},
    {"networking.k8s.io", "networkpolicies"},
    {"", "nodes"},
    {"rbac.authorization.k8s.io", "roles", "forbidden"},
    {"rbac.authorization.k8s.io", "rolebindings", "forbidden"}};

void add_input(Input input, std::vector<Input>* inputs) {
  auto known = std::ranges::find(*inputs, input.key, &Input::key);
  if (known == inputs->end()) {
    if (inputs->size() < kMaxInputs && !input.key.name.empty()) inputs->push_back(std::move(input));
    return;
  }
  known->read_once |= input.read_once;
  if (input.keys.empty() || known->keys.empty()) return known->keys.clear();
  known->keys.insert(known->keys.end(), input.keys.begin(), input.keys.end());
}

std::vector<references::Reference> references_in(const Case& problem) {
  // A Pod has more than its template: a service account, the claims of a StatefulSet.
  const Object& holder = problem.finding.pod ? problem.finding.pod : problem.workload;
  return references::references_of(holder.kind(), json_of(holder));
}

bool has_pods(const Case& problem) {
  return !references::pod_spec_of(problem.workload.kind(), json_of(problem.workload)).empty();
}

void add_surroundings(Reader& reader, const Case& problem, Revision at, std::vector<Input>* out) {
  std::string ns(problem.workload.ns());
  for (const Surrounding& one : kSurroundings) {
    const schema::KindInfo& kind = schema::builtin_kind(one.group, one.resource);
    if (weight_of(kind, problem.aspect) == 0) continue;
    if (one.clue != nullptr && !mentions(to_lower(problem.clues), one.clue)) continue;
    for (const Object& object : reader.list(kind, ns, "", kMaxOfKind, at))
      add_input({object.key(), false, kind.builtin_resource() == "limitranges", {}}, out);
  }
  for (const ObjectKey& service : services_named(reader, problem, at))
    add_input({service, true, false, {}}, out);
}

// Adds the workload that a Pod belonged to, which may be deleted.
void add_owner(Reader& reader, Object part, std::vector<Input>* out) {
  ObjectKey key = part.key();
  for (size_t i = 0; part && i < kMaxOwners; ++i) {
    auto owner = controller_of(part, reader.kinds());
    if (!owner) break;
    key = *owner;
    part = last_version_of(reader, key);
  }
  add_input({key, true, false, {}}, out);
}

// Returns the texts in which a program gets the addresses of others.
std::string configuration_of(Reader& reader, const Case& problem) {
  boost::json::object whole = json_of(problem.workload);
  const boost::json::object& spec = references::pod_spec_of(problem.workload.kind(), whole);
  std::string out = problem.clues;
  auto add = [&](const boost::json::value& value) { out += boost::json::serialize(value); };
  for (const char* list : {"initContainers", "containers"}) {
    for (const auto& container : array_in(spec, list)) {
      for (const char* field : {"command", "args"}) add(value_in(container, field));
      for (const char* probe : {"readinessProbe", "livenessProbe", "startupProbe"})
        add(value_in(value_in(container, probe), "exec"));
      for (const auto& variable : array_in(container, "env")) add(value_in(variable, "value"));
    }
  }
  for (const references::Reference& one : references_in(problem)) {
    if (one.target.kind->builtin_resource() != "configmaps") continue;
    boost::json::object map = json_of(reader.get(one.target));
    for (const auto& entry : object_in(map, "data")) add(entry.value());
  }
  return out;
}

}  // namespace

std::vector<ObjectKey> services_named(Reader& reader, const Case& problem, Revision at) {
  std::vector<ObjectKey> out;
  if ((problem.aspect & (kCrash | kProbe)) == 0 || !problem.finding.pod) return out;
  std::string text = configuration_of(reader, problem);
  for (const Object& service :
       reader.list(schema::builtin_kind("", "services"), std::string(problem.workload.ns()), "",
                   kMaxServices, at)) {
    if (out.size() == kMaxOfKind || !mentions(text, service.name())) continue;
    boost::json::object whole = json_of(service);
    const boost::json::object& selector = object_in(object_in(whole, "spec"), "selector");
    bool own = !selector.empty() && std::ranges::all_of(selector, [&](const auto& label) {
      return problem.finding.pod.label(label.key()) == text_in(selector, label.key());
    });
    if (!own) out.push_back(service.key());
  }
  return out;
}

std::vector<Input> inputs_of(Reader& reader, const Case& problem, const Witness* witness) {
  std::vector<Input> out{{problem.workload.key(), true, false, {}}};
  for (references::Reference& one : references_in(problem)) {
    if ((aspects_of(one.use) & problem.aspect) == 0) continue;
    if (weight_of(*one.target.kind, problem.aspect) == 0) continue;
    bool once = one.use == references::Use::kEnvironment || one.use == references::Use::kFiles;
    add_input({std::move(one.target), true, once, std::move(one.keys)}, &out);
  }
  const auto& missing = problem.finding.missing;
  if (missing && std::ranges::count(out, *missing, &Input::key) == 0)
    add_input({*missing, true, false, {}}, &out);
  if (!has_pods(problem)) {
    if (witness != nullptr) add_owner(reader, witness->pod, &out);
    if (problem.workload.kind().builtin_resource() == "services")
      add_surroundings(reader, problem, {}, &out);
    return out;
  }
  if (problem.aspect == kAdmission) {
    ObjectKey ns{&schema::builtin_kind("", "namespaces"), "", std::string(problem.workload.ns())};
    add_input({ns, true, false, {}}, &out);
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
