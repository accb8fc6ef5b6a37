#include "services/common/kinds/placement/model/demand.h"

#include <algorithm>
#include <charconv>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/pods/replacement.h"

namespace kubus::scheduler {
namespace {

using core::v1::NodeSelectorRequirement;
using core::v1::NodeSelectorTerm;
using core::v1::PodSpec;

class NeedsCompiler {
 public:
  NeedsCompiler(const PodSpec& spec, Names& names) : spec_(spec), names_(names) {}

  void run(Needs* out) {
    if (spec_.node_selector()) {
      for (const auto* e : *spec_.node_selector())
        out->selector.emplace_back(names_.intern(text_of(e->key())),
                                   names_.intern(text_of(e->value())));
    }
    out->priority = spec_.priority().value_or(0);
    out->preempts = text_of(spec_.preemption_policy()) != "Never";
    affinity(out);
    tolerations(out);
    if (!spec_.containers()) return;
    out->containers = spec_.containers()->size();
    for (const auto* c : *spec_.containers())
      out->images.push_back(names_.intern(image_with_tag(text_of(c->image()))));
    std::sort(out->images.begin(), out->images.end());
  }

 private:
  void affinity(Needs* out) {
    const auto* affinity = spec_.affinity() ? spec_.affinity()->node_affinity() : nullptr;
    if (!affinity) return;
    if (const auto* required = affinity->required_during_scheduling_ignored_during_execution()) {
      out->has_required = true;
      if (const auto* terms = required->node_selector_terms()) {
        for (const auto* t : *terms) out->required.push_back(term(*t));
      }
    }
    if (const auto* preferred = affinity->preferred_during_scheduling_ignored_during_execution()) {
      for (const auto* p : *preferred) {
        if (p->preference())
          out->preferred.push_back({p->weight().value_or(0), term(*p->preference())});
      }
    }
  }

  Term term(const NodeSelectorTerm& t) {
    Term out;
    if (t.match_expressions()) {
      for (const auto* r : *t.match_expressions()) out.push_back(requirement(*r, false));
    }
    if (t.match_fields()) {
      for (const auto* r : *t.match_fields()) out.push_back(requirement(*r, true));
    }
    return out;
  }

  Requirement requirement(const NodeSelectorRequirement& r, bool of_field) {
    using Op = Requirement::Op;
    Requirement out;
    out.of_name = of_field;
    out.key = names_.intern(text_of(r.key()));
    out.valid = !of_field || text_of(r.key()) == "metadata.name";
    std::string_view op = text_of(r.operator_());
    if (op == "In") {
      out.op = Op::kIn;
    } else if (op == "NotIn") {
      out.op = Op::kNotIn;
    } else if (op == "Exists") {
      out.op = Op::kExists;
    } else if (op == "DoesNotExist") {
      out.op = Op::kDoesNotExist;
    } else if (op == "Gt" || op == "Lt") {
      out.op = op == "Gt" ? Op::kGreater : Op::kLess;
      out.valid &=
          r.values() && r.values()->size() == 1 && parse(text_of(r.values()->Get(0)), &out.number);
    } else {
      out.valid = false;
    }
    if (r.values()) {
      for (const auto* v : *r.values()) out.values.push_back(names_.intern(text_of(v)));
    }
    std::sort(out.values.begin(), out.values.end());
    return out;
  }

  static bool parse(std::string_view text, int64_t* number) {
    auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), *number);
    return failed == std::errc() && end == text.data() + text.size();
  }

  void tolerations(Needs* out) {
    if (!spec_.tolerations()) return;
    for (const auto* t : *spec_.tolerations()) {
      using Op = Toleration::Op;
      std::string_view op = text_of(t->operator_());
      out->tolerations.push_back({.key = names_.intern(text_of(t->key())),
                                  .value = names_.intern(text_of(t->value())),
                                  .op = op == "Exists" ? Op::kExists
                                        : op == "Gt"   ? Op::kGreater
                                        : op == "Lt"   ? Op::kLess
                                                       : Op::kEqual,
                                  .effect = effect_named(text_of(t->effect()))});
    }
  }

  const PodSpec& spec_;
  Names& names_;
};

SpreadConstraint constraint_of(const core::v1::TopologySpreadConstraint& c, const PodGroup& group) {
  SpreadConstraint out;
  out.topology_key = text_of(c.topology_key());
  out.max_skew = c.max_skew().value_or(1);
  out.min_domains = c.min_domains().value_or(1);
  out.hard = text_of(c.when_unsatisfiable()) != "ScheduleAnyway";
  out.honors_affinity = text_of(c.node_affinity_policy()) != "Ignore";
  out.honors_taints = text_of(c.node_taints_policy()) == "Honor";
  out.pods.labels = label_term(c.label_selector());
  out.pods.namespaces = {group.ns};
  out.pods.ignores_terminating = true;
  if (c.match_label_keys()) {
    for (const auto* key : *c.match_label_keys()) {
      if (const std::string* value = value_of(group.labels, text_of(key)))
        out.pods.labels.all.push_back({key->str(), LabelRequirement::Op::kIn, {*value}});
    }
  }
  return out;
}

void add_inter_pod_rules(const PodSpec* spec, const PodGroup& group, PodGroups& pod_groups,
                         Needs* out) {
  out->terms = group.terms;
  if (group.terms) {
    const auto& own = group.terms->affinity;
    out->matches_own_affinity = std::all_of(own.begin(), own.end(), [&](const AffinityTerm& t) {
      return pod_groups.matches(t.pods, group);
    });
  }
  out->term_matches = pod_groups.term_matches(group);
  if (!spec || !spec->topology_spread_constraints()) return;
  for (const auto* c : *spec->topology_spread_constraints()) {
    out->spread.push_back(constraint_of(*c, group));
    out->spread.back().matches_itself = pod_groups.matches(out->spread.back().pods, group);
  }
}

}  // namespace

Effect effect_named(std::string_view name) {
  if (name == "NoSchedule") return Effect::kNoSchedule;
  if (name == "PreferNoSchedule") return Effect::kPreferNoSchedule;
  if (name == "NoExecute") return Effect::kNoExecute;
  return Effect::kAny;
}

std::string image_with_tag(std::string_view image) {
  size_t name = image.rfind('/');
  std::string_view last = name == std::string_view::npos ? image : image.substr(name);
  bool exact = last.find(':') != std::string_view::npos || last.find('@') != std::string_view::npos;
  return std::string(image) + (exact || image.empty() ? "" : ":latest");
}

DemandPtr Demands::of(const Object& pod, const PodGroup& group, Names& names,
                      PodGroups& pod_groups) {
  auto demand = std::make_shared<Demand>();
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  demand->load = load_of(pod, names);
  if (spec) NeedsCompiler(*spec, names).run(demand.get());
  // The original may only be cut off, and still serve.
  if (!pods::original_of(pod).empty()) demand->preempts = false;
  add_inter_pod_rules(spec, group, pod_groups, demand.get());
  signature_.clear();
  signature_.add(static_cast<const Needs&>(*demand));
  for (const PartCompiler* compiler : compilers_) {
    if (auto part = compiler->compile(pod, names, &signature_))
      demand->parts.emplace_back(compiler, std::move(part));
  }
  std::weak_ptr<const Demand>& known = known_[signature_.bytes()];
  if (DemandPtr same = known.lock()) return same;
  demand->serial = next_++;
  known = demand;
  if (known_.size() > max_size_) drop_expired();
  return demand;
}

void Demands::drop_expired() {
  std::erase_if(known_, [](const auto& entry) { return entry.second.expired(); });
  max_size_ = std::max<size_t>(1024, 2 * known_.size());
}

}  // namespace kubus::scheduler
