// Taints exclude Pods that don't tolerate them; with the effect PreferNoSchedule they cost points.
#include <algorithm>
#include <optional>

#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/placement/plugins/plugin.h"

namespace kubus::scheduler {
namespace {

bool exceeds(const std::string& a, const std::string& b) {
  auto x = parse_integer<int64_t>(a), y = parse_integer<int64_t>(b);
  return x && y && *x > *y;
}

bool tolerates(const Toleration& t, const Taint& taint, const Names& names) {
  using Op = Toleration::Op;
  if (t.effect != Effect::kAny && t.effect != taint.effect) return false;
  // Only a Pod that names guests is entrusted to them.
  if (t.key == kNoName) return t.op == Op::kExists && names.text(taint.key) != guests::kMark;
  if (t.key != taint.key) return false;
  switch (t.op) {
    case Op::kExists:
      return true;
    case Op::kEqual:
      return t.value == taint.value;
    case Op::kGreater:
      return exceeds(names.text(taint.value), names.text(t.value));
    case Op::kLess:
      return exceeds(names.text(t.value), names.text(taint.value));
  }
  return false;
}

bool tolerates(const Demand& demand, const Taint& taint, const Names& names) {
  return std::any_of(demand.tolerations.begin(), demand.tolerations.end(),
                     [&](const Toleration& t) { return tolerates(t, taint, names); });
}

const Taint* untolerated(const Demand& demand, NodeRef node) {
  for (const Taint& taint : node.facts().taints) {
    if (taint.effect == Effect::kPreferNoSchedule) continue;
    if (!tolerates(demand, taint, node.in.names())) return &taint;
  }
  return nullptr;
}

class TaintToleration final : public Plugin {
 public:
  TaintToleration()
      : Plugin({.name = "TaintToleration",
                .retry_on = kNodeAdded | kTaints,
                .score_kind = ScoreKind::kLowest}) {}

  bool filters(const Demand&) const override { return true; }
  bool fits(const Demand& demand, NodeRef node) const override {
    return untolerated(demand, node) == nullptr;
  }
  void explain(const Demand& demand, NodeRef node, Reasons* out) const override {
    const Taint* taint = untolerated(demand, node);
    out->push_back("node(s) had untolerated taint {" + node.text(taint->key) + ": " +
                   node.text(taint->value) + "}");
  }

  bool scores(const Demand&) const override { return true; }
  int64_t score(const Demand& demand, NodeRef node) const override {
    const auto& taints = node.facts().taints;
    return std::count_if(taints.begin(), taints.end(), [&](const Taint& taint) {
      return taint.effect == Effect::kPreferNoSchedule &&
             !tolerates(demand, taint, node.in.names());
    });
  }
};

}  // namespace

bool tolerates_taints(const Demand& demand, NodeRef node) {
  return untolerated(demand, node) == nullptr;
}

std::unique_ptr<Plugin> taint_toleration() {
  return std::make_unique<TaintToleration>();
}

}  // namespace kubus::scheduler
