// Repeats the admission and the placement of a workload's Pods.
#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/admission/confined.h"
#include "services/common/kinds/admission/limits.h"
#include "services/common/kinds/admission/quota.h"
#include "services/common/kinds/admission/security.h"
#include "services/common/kinds/guests/limits.h"
#include "services/common/kinds/placement/view.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/explanation/cause/decisions.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;

constexpr uint32_t kMaxCountedPods = 5000;

const schema::KindInfo& core_kind(std::string_view resource) {
  return schema::builtin_kind("", resource);
}

// Returns how many more Pods the workload needs at once. A rollout needs one beyond its replicas.
int64_t pods_lacking(const Scene& scene, const Case& problem, const std::vector<Object>& pods) {
  auto replicas = replicas_of(scene.get(problem.workload.key()));
  if (!replicas) return 1;
  int64_t lacking = *replicas - std::ranges::count_if(pods, selection_of(problem.workload));
  bool shrunk = replicas < replicas_of(problem.workload);
  return std::clamp<int64_t>(lacking, shrunk ? 0 : 1, kMaxCountedPods);
}

// Adds the workloads of the newest Pods, which may have taken the room.
void add_rivals(Reader& reader, std::vector<Object> pods, uint64_t since,
                std::vector<ObjectKey>* out) {
  constexpr size_t kMaxRivals = 8, kMaxInspected = 200;
  std::erase_if(pods, [&](const Object& pod) { return pod.revision().value() <= since; });
  std::ranges::sort(pods, std::greater<>(), &Object::revision);
  pods.resize(std::min(pods.size(), kMaxInspected));
  std::set<ObjectKey> rivals;
  for (const Object& pod : pods) {
    if (rivals.size() < kMaxRivals) rivals.insert(whole_of(reader, pod));
  }
  out->insert(out->end(), rivals.begin(), rivals.end());
}

// ---- placement ----

Object pod_to_place(const Scene& scene, const Case& problem) {
  json::object pod = scene.new_pod(problem.workload.key());
  if (pod.empty()) return {};
  // Controllers add these to the template.
  json::object actual = object_in(json_of(problem.finding.pod), "spec");
  auto carry = [&](const char* field) {
    store::kinds::carry(actual, make_object(pod, "spec"), field);
  };
  std::string_view resource = problem.workload.kind().builtin_resource();
  if (resource == "statefulsets") carry("volumes");
  if (resource == "daemonsets") {
    carry("affinity");
    carry("tolerations");
  }
  make_object(pod, "metadata")["name"] = problem.finding.pod.name();
  make_object(pod, "metadata")["uid"] = problem.finding.pod.uid();
  return object_from(core_kind("pods"), pod);
}

// A controller adds a taint to a cordoned node, and would remove it with the cordon.
Object without_cordon_taint(const Object& node) {
  constexpr std::string_view kCordon = "node.kubernetes.io/unschedulable";
  json::object whole = json_of(node);
  json::array& taints = make_array(make_object(whole, "spec"), "taints");
  auto taint =
      std::ranges::find(taints, kCordon, [](const auto& one) { return text_in(one, "key"); });
  if (taint == taints.end()) return node;
  taints.erase(taint);
  return object_from(node.kind(), whole);
}

bool all_fit(const Scene& scene, const Case& problem, const std::vector<Object>& present,
             const std::vector<ObjectKey>& changed) {
  Object pod = pod_to_place(scene, problem);
  if (!pod) return false;
  scheduler::Snapshot snapshot;
  scheduler::Profile profile = scheduler::default_profile();
  for (const Object& node : scene.list(core_kind("nodes"), ""))
    snapshot.set_node(std::ranges::count(changed, node.key()) > 0 ? without_cordon_taint(node)
                                                                  : node);
  for (const scheduler::Profile::Entry& entry : profile.plugins) {
    scheduler::Signature unused;
    if (!entry.plugin->compile(pod, snapshot.names(), &unused)) continue;  // not about this Pod
    for (const schema::KindInfo* kind : entry.plugin->follows()) {
      if (kind->group == "kubus.io") continue;  // moves and reverts only delay a Pod
      for (const Object& object : scene.list(*kind, std::string(pod.ns())))
        entry.plugin->on_object({}, object);
    }
  }
  auto place = [&](const std::string& key, const std::string& node, const Object& one) {
    snapshot.place(key, node,
                   scheduler::placed_pod_of(one, snapshot.names(), snapshot.pod_groups()));
  };
  auto node_of = [](const Object& one) { return one.field("spec.nodeName").value_or(""); };
  std::vector<Object> placed = scene.pods_among(present);
  std::erase_if(placed,
                [&](const Object& one) { return node_of(one).empty() || one.terminating(); });
  for (const Object& one : placed) place(one.key().str(), node_of(one), one);
  scheduler::Demands demands(profile.part_compilers());
  scheduler::PodGroupPtr group = snapshot.pod_groups().find_group(pod);
  scheduler::View view(snapshot, profile,
                       demands.of(pod, *group, snapshot.names(), snapshot.pod_groups()));
  for (int64_t left = pods_lacking(scene, problem, placed); left > 0; --left) {
    view.catch_up();
    if (!view.fits_somewhere()) return false;
    place(std::to_string(left), std::string(snapshot.name(view.winner(0))), pod);
  }
  return true;
}

// Whether the Pods of other workloads bear on the placement. A list of them is expensive.
bool competes(const Case& problem) {
  scheduler::Snapshot empty;
  scheduler::Demands demands;
  auto demand = demands.of(problem.finding.pod, empty.names(), empty.pod_groups());
  return demand->depends_on_pods() || !demand->load.ports.empty() ||
         !demand->load.extended.empty() ||
         std::ranges::any_of(std::array{scheduler::kCpu, scheduler::kMemory, scheduler::kStorage},
                             [&](auto resource) { return demand->load.amounts[resource] > 0; });
}

// ---- admission ----

bool within_quota(const Scene& scene, const Case& problem, const Object& object, const Object& pod,
                  const std::vector<Object>& pods) {
  store::Quota quota(object, scene.reader().kinds());
  int64_t lacking = pods_lacking(scene, problem, pods), now = scene.reader().now_ns() / kSecond;
  if (!quota.counts(pod) || lacking == 0) return true;
  std::vector<Quantity> added;
  store::Amounts each = store::usage_of(pod, now);
  for (const store::Quota::Limit& limit : quota.limits()) {
    added.emplace_back();
    for (int64_t i = 0; i < lacking; ++i) added.back() = added.back() + each[limit.resource];
  }
  for (const Object& other : pods) {
    if (!quota.counts(other)) continue;
    store::Amounts used = store::usage_of(other, now);
    for (store::Quota::Limit& limit : quota.limits())
      limit.used = limit.used + used[limit.resource];
  }
  return quota.missing(pod).empty() && quota.refusal(added).empty();
}

// Only the store can evaluate an admission policy or a webhook, and only in its present version.
std::optional<bool> passes_review(const Scene& scene, const Case& problem,
                                  const json::object& pod) {
  Reader& reader = scene.reader();
  std::vector<ObjectKey> reviewers = policies_named(reader, problem);
  for (const ObjectKey& key : reviewers) {
    if (!scene.get(key) && key.kind->group == reviewers.front().kind->group) return true;
  }
  reviewers.push_back({&core_kind("namespaces"), "", std::string(problem.workload.ns())});
  for (const ObjectKey& key : reviewers) {
    if (json_of(scene.get(key)) != json_of(reader.get(key))) return std::nullopt;
  }
  if (pod == Scene(reader).new_pod(problem.workload.key())) return false;
  auto request = kit::create_request(core_kind("pods"), problem.workload.ns(), pod, {});
  if (!request || reader.options().at || !reader.options().way_back) return std::nullopt;
  request->dry_run = true;
  auto answer = reader.source().call(*std::move(request));
  if (answer) return true;
  return has_phrase(answer.error().message, phrase::kDenied) ? std::optional(false) : std::nullopt;
}

std::optional<bool> all_admitted(const Scene& scene, const Case& problem,
                                 const std::vector<Object>& present) {
  namespace rules = store::kinds;
  std::string ns(problem.workload.ns());
  json::object value = scene.new_pod(problem.workload.key());
  Object pod = object_from(core_kind("pods"), value);
  Object home = scene.get({&core_kind("namespaces"), "", ns});
  if (!pod || !home) return false;
  for (const references::Reference& one : references::references_of(pod.kind(), value)) {
    if (one.use == references::Use::kAdmission && !scene.get(one.target)) return false;
  }
  if (!rules::broken_pod_limits(scene.list(core_kind("limitranges"), ns), value).empty() ||
      !rules::find_violations(rules::security_policy(home, "enforce"), object_in(value, "metadata"),
                              object_in(value, "spec"))
           .empty())
    return false;
  if (!confinement::violations_of(home, pod.kind(), value).empty()) return false;
  std::vector<Object> pods = scene.pods_among(present);
  for (const Object& quota : scene.list(core_kind("resourcequotas"), ns)) {
    if (!within_quota(scene, problem, quota, pod, pods)) return false;
  }
  if (problem.finding.report.has(diagnosis::Topic::kDenied))
    return passes_review(scene, problem, value);
  return true;
}

}  // namespace

Check placement_check(Reader& reader, const Case& problem, Period period) {
  size_t refusals = reader.refusals(), nodes = reader.list(core_kind("nodes"), "", "", 0).size();
  Check out{
      nodes == 1 ? "the placement on the node" : fmt::format("the placement on {} nodes", nodes),
      "the scheduler finds a node for each Pod",
      {problem.workload.key()},
      {}};
  add_changed(reader, core_kind("nodes"), "", period.first, period.last, &out.inputs);
  add_changed(reader, core_kind("limitranges"), problem.finding.subject.ns, period.first,
              period.last, &out.inputs);
  if (problem.finding.report.has(diagnosis::Topic::kGuestCannot)) {
    add_changed(reader, schema::builtin_kind("networking.k8s.io", "networkpolicies"),
                problem.finding.subject.ns, period.first, period.last, &out.inputs);
  }
  std::vector<Object> pods = some_pods_of(reader, problem.workload, {});
  if (competes(problem) || all_fit(Scene(reader), problem, pods, {}))
    pods = reader.list(core_kind("pods"), "", "", kMaxCountedPods);
  bool known = reader.refusals() == refusals, partial = pods.size() >= kMaxCountedPods;
  add_rivals(reader, pods, period.first, &out.inputs);
  out.passes = [=, changed = out.inputs](const Scene& scene) -> std::optional<bool> {
    if (!known) return std::nullopt;
    // With only some of the Pods, a refusal holds, but a success doesn't.
    bool fit =
        all_fit(scene, problem, partial ? some_pods_of(scene.reader(), problem.workload, {}) : pods,
                changed);
    return fit && partial ? std::nullopt : std::optional(fit);
  };
  return out;
}

Check admission_check(Reader& reader, const Case& problem, Period period) {
  std::string ns(problem.workload.ns());
  Check out{"the admission of the Pods", "the Pods are admitted", {}, {}};
  for (const Input& input : inputs_of(reader, problem, nullptr)) out.inputs.push_back(input.key);
  for (const char* resource : {"resourcequotas", "limitranges"})
    add_changed(reader, core_kind(resource), ns, period.first, period.last, &out.inputs);
  std::vector<Object> pods;
  if (!reader.list(core_kind("resourcequotas"), ns, "", 0).empty())
    pods = reader.list(core_kind("pods"), ns, "", kMaxCountedPods);
  add_rivals(reader, pods, period.first, &out.inputs);
  out.passes = [=](const Scene& scene) {
    return pods.size() < kMaxCountedPods ? all_admitted(scene, problem, pods) : std::nullopt;
  };
  return out;
}

}  // namespace kubus::explanation
