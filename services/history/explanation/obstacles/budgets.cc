// Evictions that disruption budgets refuse. A refusal leaves no record, so the state is checked.
#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/policy/policy.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/stuck.h"

namespace kubus::explanation {
namespace {

constexpr uint32_t kMaxDrained = 16, kMaxGuardedPods = 500;

const schema::KindInfo& budget_kind() {
  return schema::builtin_kind("policy", "poddisruptionbudgets");
}

Result<selectors::LabelSelector> selector_of_budget(const Object& budget) {
  return selectors::LabelSelector::from_value(value_in(section_of(budget, "spec"), "selector"));
}

std::vector<Object> budgets_over(const Object& pod, std::vector<Object> budgets) {
  std::erase_if(budgets, [&](const Object& budget) {
    if (budget.ns() != pod.ns()) return true;
    auto selector = selector_of_budget(budget);
    return !selector || !policy::matches(*selector, pod);
  });
  return budgets;
}

// Whether the budget allows an eviction while all of that many Pods are healthy.
bool leaves_room(const Object& budget, int64_t pods) {
  boost::json::object spec = section_of(budget, "spec");
  auto amount = [&](std::string_view field) {
    return number_in(spec, field,
                     (leading_integer<int32_t>(text_in(spec, field)) * pods + 99) / 100);
  };
  return spec.contains("maxUnavailable") ? amount("maxUnavailable") > 0
                                         : pods > amount("minAvailable");
}

// Returns why the Pod can't be evicted, unless that passes, as between two evictions of a drain.
std::optional<diagnosis::Finding> refused_eviction(Reader& reader, const Object& pod,
                                                   const std::vector<Object>& all) {
  if (pod.terminating() || pod.field("status.phase") != "Running") return {};
  std::vector<Object> budgets = budgets_over(pod, all);
  if (budgets.empty()) return {};
  diagnosis::Finding out = diagnosis::finding_of(pod, diagnosis::Reason::kDrainBlocked, "", 0);
  out.pod = pod;
  out.related = budgets[0].key();
  if (budgets.size() > 1) {
    out.message = fmt::format("{} has two budgets, {} and {}, and an eviction supports only one",
                              name_in(pod.key(), ""), budgets[0].name(), budgets[1].name());
    return out;
  }
  boost::json::object status = section_of(budgets[0], "status");
  int64_t needed = number_in(status, "desiredHealthy"),
          healthy = number_in(status, "currentHealthy");
  if (number_in(status, "disruptionsAllowed") > 0 ||
      number_in(status, "observedGeneration") < budgets[0].generation())
    return {};
  bool spare =
      (needed > 0 && healthy >= needed) ||
      text_in(section_of(budgets[0], "spec"), "unhealthyPodEvictionPolicy") == "AlwaysAllow";
  if (diagnosis::Moment now{.now = reader.now_ns() / kSecond};
      spare && !diagnosis::state_of(pod, now).working)
    return {};
  if (leaves_room(budgets[0], number_in(status, "expectedPods")) &&
      !reader.diagnose(whole_of(reader, pod), true))
    return {};
  out.message = fmt::format("{} refuses the eviction of pod/{}: healthy Pods: {}, required: {}",
                            name_in(*out.related, ""), pod.name(), healthy, needed);
  return out;
}

// `wanted` chooses among the Pods of the cordoned node.
std::optional<diagnosis::Finding> drain_of(Reader& reader, const Object& node,
                                           const std::string& ns,
                                           const std::function<bool(const Object&)>& wanted) {
  std::vector<Object> budgets = reader.list(budget_kind(), ns, "", 0);
  if (budgets.empty()) return {};
  auto pods =
      inquiry::read_objects(reader, {&schema::builtin_kind("", "pods"), ns, {}}, "",
                            fmt::format("spec.nodeName={}", node.name()), reader.options().at);
  if (!pods) return {};
  for (const Object& pod : *pods) {
    auto out = !wanted || wanted(pod) ? refused_eviction(reader, pod, budgets) : std::nullopt;
    // A drain leaves the Pods of DaemonSets.
    if (!out || whole_of(reader, pod).kind->builtin_resource() == "daemonsets") continue;
    out->subject = node.key();
    out->impact = "It is cordoned, and a disruption budget blocks its drain";
    auto cordons = touching(changes_of(reader, node.key()), {"spec.unschedulable"});
    if (!cordons.empty()) out->start = cordons.front().time_ns / kSecond;
    return out;
  }
  return {};
}

// Returns none if the namespace has no budget.
std::vector<Object> cordoned_nodes(Reader& reader, const std::string& ns) {
  auto budgets =
      inquiry::read_objects(reader, {&budget_kind(), ns, {}}, "", "", reader.options().at);
  if (!budgets || budgets->empty()) return {};
  auto nodes = inquiry::read_objects(reader, {&schema::builtin_kind("", "nodes"), "", {}}, "",
                                     "spec.unschedulable=true", reader.options().at);
  if (!nodes) return {};
  nodes->resize(std::min<size_t>(nodes->size(), kMaxDrained));
  return *std::move(nodes);
}

}  // namespace

std::optional<diagnosis::Finding> blocked_drain_of(Reader& reader, const Object& object) {
  if (object.kind().builtin_resource() == "nodes")
    return object.field("spec.unschedulable") == "true" ? drain_of(reader, object, "", {})
                                                        : std::nullopt;
  std::function wanted = [&](const Object& pod) { return !budgets_over(pod, {object}).empty(); };
  if (object.kind() != budget_kind()) {
    if (!diagnosis::is_workload(object.kind())) return {};
    wanted = selection_of(object);
  }
  std::string ns(object.ns());
  for (const Object& node : cordoned_nodes(reader, ns)) {
    auto out = drain_of(reader, node, ns, wanted);
    if (!out) continue;
    out->subject = object.key();
    out->impact = "A Pod can't be evicted from a cordoned node";
    return out;
  }
  return {};
}

std::vector<diagnosis::Finding> blocked_drains(Reader& reader, const std::string& ns) {
  std::vector<diagnosis::Finding> out;
  for (const Object& node : cordoned_nodes(reader, ns)) {
    if (auto one = drain_of(reader, node, ns, {})) out.push_back(*std::move(one));
  }
  return out;
}

Repair find_budget_cause(Reader& reader, const diagnosis::Finding& finding, Explanation* out) {
  ObjectKey workload = whole_of(reader, finding.pod);
  auto budgets_in = [&](const Scene& scene) {
    return budgets_over(finding.pod, scene.list(budget_kind(), workload.ns));
  };
  int64_t other_pods =
      number_in(section_of(reader.get(*finding.related), "status"), "expectedPods") -
      replicas_of(reader.get(workload)).value_or(0);
  Check check{"the disruption budget",
              "the budget allows an eviction while all Pods are healthy",
              {},
              [&](const Scene& scene) {
                std::vector<Object> budgets = budgets_in(scene);
                int64_t pods = other_pods + replicas_of(scene.get(workload)).value_or(0);
                return budgets.empty() || (budgets.size() == 1 && leaves_room(budgets[0], pods));
              }};
  Repair repair;
  if (check.passes(Scene(reader)) == true) {
    repair.root = reader.diagnose(workload, true);
    repair.by_hand = fmt::format("repair the Pods of {}", name_in(workload, out->subject.ns));
    return repair;
  }
  std::vector<Change> changes = touching(changes_of(reader, workload), {"spec.replicas"});
  std::erase_if(changes, [](const Change& c) { return c.type != Change::Type::kChanged; });
  for (const Object& budget : budgets_in(Scene(reader)))
    std::ranges::move(touching(changes_of(reader, budget.key()), {"spec."}),
                      std::back_inserter(changes));
  repair = prove(reader, check, changes, out);
  repair.by_hand = fmt::format("relax or delete {}", name_in(*finding.related, out->subject.ns));
  return repair;
}

std::optional<Repair> describe_budget(Reader& reader, const Object& budget, Explanation* out) {
  auto selector = selector_of_budget(budget);
  if (!selector || !section_of(budget, "spec").contains("selector")) return {};
  std::string ns(budget.ns());
  std::vector<Object> budgets = reader.list(budget_kind(), ns, "", 0);
  for (const Object& pod :
       reader.list(schema::builtin_kind("", "pods"), ns, selector->str(), kMaxGuardedPods)) {
    auto refused = refused_eviction(reader, pod, budgets);
    if (!refused) continue;
    out->summary = "It allows no eviction";
    out->message = refused->message;
    return find_budget_cause(reader, *refused, out);
  }
  return {};
}

}  // namespace kubus::explanation
