// The boxes of a graph and the edges between them. Their number doesn't grow with the workload.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <map>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/graph/parts.h"
#include "services/history/outline/answers.h"
#include "services/history/outline/health.h"
#include "services/history/references/references.h"

namespace kubus::graph {
namespace {

namespace json = boost::json;
using references::Reference;
using schema::builtin_kind;

constexpr size_t kMaxUnfoldedPods = 6;  // of a workload
constexpr size_t kMaxJobs = 4, kMaxOfRole = 12;
constexpr size_t kMaxReadOfRole = 50;  // each object may cost several requests

std::vector<Reference> references_in(const Object& object) {
  return references::references_of(object.kind(), explanation::json_of(object));
}

// Whether an input is worth a box even if nothing is wrong with it.
bool is_own_input(const ObjectKey& key) {
  std::string_view kind = key.kind->builtin_name();
  return kind == "Secret" || kind == "PersistentVolumeClaim" ||
         (kind == "ConfigMap" && key.name != "kube-root-ca.crt");
}

class Drawing {
 public:
  Drawing(const Context& context, const Family& family)
      : view_(context.view),
        kinds_(context.reader.kinds()),
        family_(family),
        key_(family.workload.key()),
        finding_(diagnosis::diagnose(view_, family.workload)) {}

  std::vector<ObjectKey> draw(json::object* out) && {
    box("workload", key_, summary_of(view_, family_.workload));
    if (key_.kind->builtin_name() != "Node") add_surroundings();
    (*out)["boxes"] = std::move(boxes_);
    (*out)["edges"] = std::move(edges_);
    return std::move(around_);
  }

 private:
  void add_surroundings() {
    add_inputs();
    if (key_.kind->builtin_name() == "Pod") {
      add_places(family_.workload);
    } else {
      add_sets();
    }
    add_services();
    for (std::string_view resource : requests::kRouteResources)
      add_routes(requests::route_kind(resource));
    for (const auto& [role, rest] : beyond_)
      fold(role, *rest.begin()->kind, rest.size(), {Health::kUnknown, "Not shown", ""}, role);
  }

  void add(std::string_view role, const std::string& id, const HealthSummary& summary,
           json::object box) {
    box["id"] = id;
    box["role"] = role;
    box["health"] = name_of(summary.health);
    box["state"] = summary.state;
    if (!summary.detail.empty()) box["detail"] = summary.detail;
    boxes_.push_back(std::move(box));
  }

  void box(std::string_view role, const ObjectKey& key, const HealthSummary& summary) {
    if (drawn_.insert(key).second) add(role, key.str(), summary, outline::shown(key));
  }

  // Adds a box for `count` objects and returns its id.
  std::string fold(std::string_view role, const schema::KindInfo& kind, size_t count,
                   const HealthSummary& summary, std::string_view group) {
    json::object out = outline::shown(ObjectKey{&kind, kind.namespaced ? key_.ns : "", ""});
    out["count"] = count;
    std::string id = fmt::format("more/{}/{}", group, name_of(summary.health));
    add(role, id, summary, std::move(out));
    return id;
  }

  void edge(const std::string& from, const std::string& to, bool broken = false) {
    json::object out{{"from", from}, {"to", to}};
    if (broken) out["broken"] = true;
    if (joined_.emplace(from, to).second) edges_.push_back(std::move(out));
  }

  // Draws an object that another one names. Returns false if its role has too many boxes, which
  // hides a missing or failing object only if it is too far down to be read, and not the finding's.
  bool named(const std::string& role, const ObjectKey& key, bool optional = false) {
    if (drawn_.contains(key)) return true;
    std::set<ObjectKey>& read = read_[role];
    if (read.size() >= kMaxReadOfRole && !(finding_ && finding_->missing == key)) {
      beyond_[role].insert(key);
      return false;
    }
    read.insert(key);
    auto object = view_.find(key);
    HealthSummary summary = !object    ? HealthSummary{Health::kUnknown, "Not visible", ""}
                            : *object  ? summary_of(view_, *object)
                            : optional ? HealthSummary{Health::kStopped, "Absent, optional", ""}
                                       : HealthSummary{Health::kMissing, "Doesn't exist", ""};
    if (finding_ && finding_->missing == key && !finding_->missing_key.empty()) {
      summary = {Health::kProblem, "Key missing", finding_->message};
    } else if (finding_ && finding_->missing == key && !object) {
      summary = {Health::kMissing, "Doesn't exist", ""};
    }
    if (summary.health > Health::kProblem && ++counts_[role] > kMaxOfRole) {
      beyond_[role].insert(key);
      return false;
    }
    box(role, key, summary);
    if (object && role != "node" && role != "volume") around_.push_back(key);
    return true;
  }

  void add_inputs() {
    std::vector<Reference> all = references::references_of(*key_.kind, family_.value, kinds_);
    // An object is optional only if every reference to it is.
    std::ranges::stable_partition(all, [](const Reference& one) { return !one.optional; });
    for (const Reference& one : all) {
      if (one.use != references::Use::kOperator && !is_own_input(one.target)) {
        auto object = one.target.kind->namespaced ? view_.find(one.target) : std::nullopt;
        if (!object || *object) continue;
      }
      if (named("input", one.target, one.optional)) edge(key_.str(), one.target.str());
    }
  }

  // Draws a Pod's node, and the claims that its template doesn't name.
  void add_places(const Object& pod) {
    shown_.push_back(pod);
    std::string id = pod.key().str();
    ObjectKey node{&builtin_kind("", "Node"), "", pod.field("spec.nodeName").value_or("")};
    if (!node.name.empty() && named("node", node)) edge(id, node.str());
    for (const Reference& one : references_in(pod)) {
      if (one.use != references::Use::kStorage || joined_.contains({key_.str(), one.target.str()}))
        continue;
      if (named("volume", one.target)) edge(id, one.target.str());
    }
  }

  void add_sets() {
    std::map<std::string_view, std::vector<const Member*>> owned;
    for (const Member& one : family_.pods) owned[one.owner].push_back(&one);
    add_pods(key_.str(), owned[family_.workload.uid()]);
    bool is_job = key_.kind->builtin_name() == "CronJob";
    size_t drawn = 0, most = is_job ? kMaxJobs : kMaxOfRole;
    for (const Object& set : family_.sets) {
      // Earlier ReplicaSets without Pods are only part of the rollout.
      if (!is_job && drawn > 0 && owned[set.uid()].empty() &&
          outline::condition_of(set).desired == 0)
        continue;
      if (++drawn > most) continue;
      box("set", set.key(), summary_of(view_, set));
      if (!is_job) boxes_.back().as_object()["number"] = rollout_number(set);
      edge(key_.str(), set.key().str());
      add_pods(set.key().str(), owned[set.uid()]);
    }
    if (drawn > most) {
      edge(key_.str(),
           fold("set", family_.sets.front().kind(), drawn - most,
                {Health::kUnknown, is_job ? "Earlier runs" : "Earlier rollouts", ""}, "set"));
    }
  }

  // Draws a few Pods of each health, and one box for the others. `pods`: sorted by health.
  void add_pods(const std::string& owner, const std::vector<const Member*>& pods) {
    for (size_t begin = 0, end = 0; begin < pods.size(); begin = end) {
      const HealthSummary& first = pods[begin]->summary;
      bool alike = true;
      for (; end < pods.size() && pods[end]->summary.health == first.health; ++end)
        alike = alike && pods[end]->summary.state == first.state;
      size_t few = first.health == Health::kProblem ? 3 : 2;
      bool all = family_.pods.size() <= kMaxUnfoldedPods || end - begin <= few + 1;
      for (size_t i = begin; i < (all ? end : begin + few); ++i) {
        box("pod", pods[i]->pod.key(), pods[i]->summary);
        edge(owner, pods[i]->pod.key().str());
        add_places(pods[i]->pod);
      }
      if (all) continue;
      const char* mixed = first.health == Health::kProblem ? "Various problems" : "In transition";
      edge(owner, fold("pod", pods[begin]->pod.kind(), end - begin - few,
                       {first.health, alike ? first.state : mixed, ""}, owner));
    }
  }

  bool selects(const json::object& selector) const {
    auto parsed = selectors::LabelSelector::from_value(json::object{{"matchLabels", selector}});
    if (selector.empty() || !parsed) return false;
    const json::object& spec = object_in(family_.value, "spec");
    const json::object& job = object_in(object_in(spec, "jobTemplate"), "spec");
    const json::object& labels =
        object_in(object_in(object_in(job.empty() ? spec : job, "template"), "metadata"), "labels");
    auto of_template = [&](std::string_view key) {
      return labels.contains(key) ? std::optional(text_in(labels, key)) : std::nullopt;
    };
    return parsed->matches(of_template) || std::ranges::any_of(shown_, [&](const Object& pod) {
             return parsed->matches([&](std::string_view key) { return pod.label(key); });
           });
  }

  void add_services() {
    auto all = view_.list(builtin_kind("", "Service"), key_.ns);
    for (const Object& service : all.value_or(diagnosis::View::Objects())) {
      json::value spec = codec::part_to_value(service.kind(), service.bytes(), "spec");
      bool selected = selects(object_in(spec, "selector"));
      if (!selected) {
        // A Service of the same name that selects nothing was probably meant for this workload.
        auto own = service.name() == key_.name ? diagnosis::diagnose(view_, service) : std::nullopt;
        if (!own || own->consequence) continue;
      }
      if (named("service", service.key())) edge(service.key().str(), key_.str(), !selected);
    }
  }

  bool is_missing(const ObjectKey& key) {
    auto object = view_.find(key);
    return object && !*object;
  }

  void add_routes(const schema::KindInfo& kind) {
    for (const Object& route : view_.list(kind, key_.ns).value_or(diagnosis::View::Objects())) {
      std::vector<Reference> all = references_in(route);
      auto leads_here = [&](const Reference& one) {
        if (one.target.kind->builtin_name() != "Service") return false;
        return joined_.contains({one.target.str(), key_.str()}) ||
               (one.target.name == key_.name && is_missing(one.target));
      };
      if (std::ranges::none_of(all, leads_here) || !named("route", route.key())) continue;
      for (const Reference& one : all) {
        const std::string &target = one.target.kind->kind, id = one.target.str();
        if (target == "Gateway" && named("gateway", one.target))
          edge(id, route.key().str(), is_missing(one.target));
        if (target != "Service") continue;
        bool missing = is_missing(one.target);
        if ((missing || leads_here(one)) && named("service", one.target))
          edge(route.key().str(), id, missing);
        if (missing && one.target.name == key_.name) edge(id, key_.str(), true);
      }
    }
  }

  diagnosis::View& view_;
  const schema::Registry& kinds_;
  const Family& family_;
  ObjectKey key_;
  std::optional<diagnosis::Finding> finding_;
  json::array boxes_, edges_;
  std::set<ObjectKey> drawn_;
  std::set<std::pair<std::string, std::string>> joined_;
  std::map<std::string, size_t> counts_;               // by role
  std::map<std::string, std::set<ObjectKey>> beyond_;  // by role
  std::map<std::string, std::set<ObjectKey>> read_;    // by role
  std::vector<Object> shown_;                          // Pods with a box
  std::vector<ObjectKey> around_;
};

}  // namespace

std::vector<ObjectKey> add_boxes(const Context& context, const Family& family, json::object* out) {
  return Drawing(context, family).draw(out);
}

}  // namespace kubus::graph
