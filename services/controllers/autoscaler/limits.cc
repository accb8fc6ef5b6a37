#include "services/controllers/autoscaler/limits.h"

#include <algorithm>
#include <cmath>

#include "services/controllers/values.h"

namespace kubus::controllers::autoscaler {
namespace {

namespace json = boost::json;

json::object policy(const char* type, int value) {
  constexpr int kPeriodSeconds = 15;
  return {{"type", type}, {"value", value}, {"periodSeconds", kPeriodSeconds}};
}

void default_to(json::object& rules, int window, json::array policies) {
  if (!rules.contains("stabilizationWindowSeconds")) rules["stabilizationWindowSeconds"] = window;
  if (!rules.contains("policies")) rules["policies"] = std::move(policies);
}

// Returns the number that the proposals of the stabilization windows allow.
int64_t stabilize(const Behavior& behavior, const History& history, int64_t current,
                  int64_t proposed, int64_t now) {
  int64_t up_since = now - int_in(behavior.up, "stabilizationWindowSeconds").value_or(0),
          down_since = now - int_in(behavior.down, "stabilizationWindowSeconds").value_or(0);
  int64_t lowest = proposed, highest = proposed;
  for (const History::Entry& p : history.proposals) {
    if (p.at > up_since) lowest = std::min(lowest, p.replicas);
    if (p.at > down_since) highest = std::max(highest, p.replicas);
  }
  return std::min(std::max(current, lowest), highest);
}

// Returns how far the policies of one direction let the number go.
int64_t furthest(const json::object& rules, const History& history, int64_t current, int64_t now,
                 bool up) {
  constexpr double kPercent = 100;
  std::string_view select = text_in(rules, "selectPolicy");
  if (select == "Disabled") return current;
  std::optional<int64_t> out;
  for (const json::value& v : array_in(rules, "policies")) {
    const json::object& p = v.as_object();
    int64_t start = current, value = int_in(p, "value").value_or(0);
    for (const History::Entry& c : history.changes) {
      if (c.at > now - int_in(p, "periodSeconds").value_or(0)) start -= c.replicas;
    }
    double share = static_cast<double>(start * value) / kPercent;
    int64_t step = text_in(p, "type") == "Pods" ? value : static_cast<int64_t>(std::ceil(share));
    int64_t reached = up ? start + step : start - step;
    bool higher = up == (select != "Min");  // which of two results applies
    if (!out) out = reached;
    out = higher ? std::max(*out, reached) : std::min(*out, reached);
  }
  return up ? std::max(out.value_or(current), current) : std::min(out.value_or(current), current);
}

}  // namespace

void History::keep_between(int64_t from, int64_t now) {
  for (auto* entries : {&proposals, &changes}) {
    std::erase_if(*entries, [&](const Entry& e) { return e.at < from; });
    for (Entry& e : *entries) e.at = std::min(e.at, now);
  }
}

Behavior behavior_of(const json::object& spec) {
  constexpr int kDownWindow = 300;
  const json::object& given = object_in(spec, "behavior");
  Behavior out{object_in(given, "scaleUp"), object_in(given, "scaleDown")};
  default_to(out.up, 0, {policy("Pods", 4), policy("Percent", 100)});
  default_to(out.down, kDownWindow, {policy("Percent", 100)});
  return out;
}

Limited limit(const Behavior& behavior, const Bounds& bounds, const History& history,
              int64_t current, int64_t proposed, int64_t now) {
  int64_t wanted = stabilize(behavior, history, current, proposed, now);
  Limited out{wanted, wanted != proposed, true, "", ""};
  if (wanted > current) {
    int64_t most = furthest(behavior.up, history, current, now, true);
    out.replicas = std::min({wanted, most, bounds.max});
    bool slow = most < bounds.max;
    out.reason = slow ? "ScaleUpLimit" : "TooManyReplicas";
    out.message = slow
                      ? "the desired replica count is increasing faster than the maximum scale rate"
                      : "the desired replica count is more than the maximum replica count";
  } else if (wanted < current) {
    int64_t least = furthest(behavior.down, history, current, now, false);
    out.replicas = std::max({wanted, least, bounds.min});
    bool slow = least > bounds.min;
    out.reason = slow ? "ScaleDownLimit" : "TooFewReplicas";
    out.message = slow
                      ? "the desired replica count is decreasing faster than the maximum scale rate"
                      : "the desired replica count is less than the minimum replica count";
  }
  if (out.replicas != wanted) return out;
  out.limited = false;
  out.reason = "DesiredWithinRange";
  out.message = "the desired count is within the acceptable range";
  return out;
}

}  // namespace kubus::controllers::autoscaler
