#include "services/controllers/autoscaler/plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/quantity.h"
#include "services/controllers/values.h"

namespace kubus::controllers::autoscaler {
namespace {

namespace json = boost::json;

constexpr int64_t kHistorySeconds = 3600;  // the longest window
constexpr double kTolerance = 0.1;

// A metric of the spec that can be measured, or why it can't.
struct Source {
  std::string type, field;  // "Resource", "resource"
  std::string title;        // "cpu resource"
  Metric metric;
  std::string problem;
  std::string failure;    // the start of its errors
  json::object custom;    // the body of a metric that isn't one of resources
  bool averaged = false;  // of such a metric: its target is for each Pod
};

// Describes a metric of the types Pods, Object and External.
void read_custom(const json::object& spec, std::string_view ns, Source* out) {
  bool external = out->type == "External", of_object = out->type == "Object";
  out->field = external ? "external" : of_object ? "object" : "pods";
  out->custom = object_in(spec, out->field);
  std::string_view name = text_in(object_in(out->custom, "metric"), "name");
  const json::object& described = object_in(out->custom, "describedObject");
  const json::object& target = object_in(out->custom, "target");
  auto average = Quantity::parse(text_in(target, "averageValue"));
  auto value = Quantity::parse(text_in(target, "value"));
  out->averaged = average && (!value || text_in(target, "type") != "Value");
  out->metric.utilization = false;
  out->metric.target = (out->averaged ? average : value).value_or(Quantity()).milli();
  out->title = external    ? fmt::format("{} external metric", name)
               : of_object ? "object metric"
                           : "pods metric";
  out->failure = external ? fmt::format("unable to get external metric {}/{}: ", ns, name)
                          : fmt::format("unable to get metric {}: ", name);
  if (of_object) {
    out->failure +=
        fmt::format("{} on {} {}/", text_in(described, "kind"), ns, text_in(described, "name"));
  }
}

Source source_of(const json::object& spec, std::string_view ns) {
  Source out{.type = std::string(text_in(spec, "type"))};
  if (out.type != "Resource" && out.type != "ContainerResource") {
    read_custom(spec, ns, &out);
    return out;
  }
  out.field = out.type == "Resource" ? "resource" : "containerResource";
  const json::object& body = object_in(spec, out.field);
  const json::object& target = object_in(body, "target");
  auto average = Quantity::parse(text_in(target, "averageValue"));
  Metric& m = out.metric;
  m.resource = text_in(body, "name");
  m.container = text_in(body, "container");
  m.utilization = !average;
  m.target = average ? average->milli() : int_in(target, "averageUtilization").value_or(0);
  out.title =
      m.container.empty() ? m.resource + " resource metric" : m.container + " container metric";
  out.failure =
      fmt::format("failed to get {} {}: ", m.resource, m.utilization ? "utilization" : "usage");
  if (m.resource != "cpu" && m.resource != "memory")
    out.problem = "the resource " + m.resource + " is not measured; use cpu or memory";
  return out;
}

std::string amount_text(const Metric& metric, int64_t milli) {
  constexpr int64_t kMillis = 1000;
  return (metric.resource == "cpu" ? Quantity::of_milli(milli) : Quantity::of(milli / kMillis))
      .str();
}

json::object metric_status(const Source& source, const Result<Proposal>& found) {
  json::object current;
  if (!source.custom.empty()) {
    json::object body = source.custom;
    body.erase("target");
    if (found)
      current[source.averaged ? "averageValue" : "value"] =
          Quantity::of_milli(found->average).str();
    body["current"] = std::move(current);
    return {{"type", source.type}, {source.field, std::move(body)}};
  }
  if (found) {
    current["averageValue"] = amount_text(source.metric, found->average);
    if (source.metric.utilization) current["averageUtilization"] = found->utilization;
  }
  json::object body{{"name", source.metric.resource}, {"current", std::move(current)}};
  if (!source.metric.container.empty()) body["container"] = source.metric.container;
  return {{"type", source.type}, {source.field, std::move(body)}};
}

std::string basis_of(const Source& source) {
  if (!source.custom.empty()) {
    std::string_view of = source.type == "Object"
                              ? text_in(object_in(source.custom, "describedObject"), "kind")
                              : source.field;
    return fmt::format("{} metric {}", of, text_in(object_in(source.custom, "metric"), "name"));
  }
  return source.metric.resource + (source.metric.container.empty() ? "" : " container") +
         " resource" + (source.metric.utilization ? " utilization (percentage of request)" : "");
}

class Planner {
 public:
  Planner(const Observed& observed, History& history, int64_t now)
      : o_(observed),
        spec_(object_in(observed.value, "spec")),
        behavior_(behavior_of(spec_)),
        bounds_{int_in(spec_, "minReplicas").value_or(1), int_in(spec_, "maxReplicas").value_or(1)},
        history_(history),
        now_(now) {}

  Plan run() {
    out_.status = object_in(o_.value, "status");
    // An autoscaler from an earlier release has no generation until its spec changes.
    if (o_.autoscaler.generation() > 0)
      out_.status["observedGeneration"] = o_.autoscaler.generation();
    if (!o_.scale) {
      warn("FailedGetScale", o_.scale.error().message);
      set_condition("AbleToScale", false, "FailedGetScale",
                    "the HPA controller was unable to get the target's current scale: " +
                        o_.scale.error().message);
      return std::move(out_);
    }
    set_condition("AbleToScale", true, "SucceededGetScale",
                  "the HPA controller was able to get the target's current scale");
    int64_t current = o_.scale->wanted;
    if (history_.proposals.empty()) history_.proposals.push_back({now_, current});
    history_.keep_between(now_ - kHistorySeconds, now_);
    int64_t desired = desired_from(current);
    if (desired != current) rescale(desired);
    out_.status["currentReplicas"] = o_.scale->present;
    out_.status["desiredReplicas"] = desired;
    return std::move(out_);
  }

 private:
  int64_t desired_from(int64_t current) {
    if (current == 0 && bounds_.min != 0) {
      set_condition("ScalingActive", false, "ScalingDisabled",
                    "scaling is disabled since the replica count of the target is zero");
      return 0;
    }
    if (current > bounds_.max) {
      out_.reason = "Current number of replicas above Spec.MaxReplicas";
      return bounds_.max;
    }
    if (current < bounds_.min) {
      out_.reason = "Current number of replicas below Spec.MinReplicas";
      return bounds_.min;
    }
    auto proposed = by_metrics(current);
    if (!proposed) return current;
    Limited limited = limit(behavior_, bounds_, history_, current, *proposed, now_);
    history_.proposals.push_back({now_, *proposed});
    describe(limited, *proposed >= current);
    return limited.replicas;
  }

  // Returns the highest proposal of the metrics. nullopt: too many of them have no value.
  std::optional<int64_t> by_metrics(int64_t current) {
    json::array metrics = array_in(spec_, "metrics"), statuses;
    std::optional<int64_t> highest;
    std::string best, problem, first_reason, first;
    int64_t failed = 0;
    for (const json::value& v : metrics) {
      Source source = source_of(v.as_object(), o_.autoscaler.ns());
      auto found = measure(source, statuses.size(), current);
      statuses.push_back(metric_status(source, found));
      if (!found) {
        std::string reason = "FailedGet" + source.type + "Metric";
        warn(reason, found.error().message);
        if (failed++ == 0) {
          problem = found.error().message;
          first_reason = reason;
          first = "failed to get " + source.title + " value: " + problem;
        }
      } else if (!highest || found->replicas > *highest) {
        highest = found->replicas;
        best = basis_of(source);
      }
    }
    out_.status["currentMetrics"] = std::move(statuses);
    if (!highest || (failed > 0 && *highest < current)) {
      warn("FailedComputeMetricsReplicas", "invalid metrics (" + std::to_string(failed) +
                                               " invalid out of " + std::to_string(metrics.size()) +
                                               "), first error is: " + first);
      set_condition("ScalingActive", false, first_reason,
                    "the HPA was unable to compute the replica count: " + problem);
      return std::nullopt;
    }
    set_condition("ScalingActive", true, "ValidMetricFound",
                  "the HPA was able to successfully calculate a replica count from " + best);
    out_.reason = *highest > current ? best + " above target" : "All metrics below target";
    return highest;
  }

  Result<Proposal> measure(const Source& source, size_t position, int64_t current) const {
    if (!source.problem.empty()) return Error(Code::kInvalid, source.problem);
    auto reading = o_.readings.find(position);
    auto found =
        propose_by(source, reading == o_.readings.end() ? nullptr : &reading->second, current);
    if (found) return found;
    return Error(found.error().code, source.failure + found.error().message);
  }

  // `items`: null if no aggregated API serves the metric.
  Result<Proposal> propose_by(const Source& source, const Result<json::array>* items,
                              int64_t current) const {
    auto share = [](const json::object& rules) {
      auto given = Quantity::parse(text_in(rules, "tolerance"));
      constexpr double kMillis = 1000;
      return given ? static_cast<double>(given->milli()) / kMillis : kTolerance;
    };
    Tolerance tolerance{share(behavior_.up), share(behavior_.down)};
    bool of_resource = source.custom.empty();
    if (items == nullptr && of_resource)
      return propose(source.metric, current, o_.pods, o_.loads, tolerance, now_);
    std::string_view api = of_resource                 ? "resource"
                           : source.type == "External" ? "external"
                                                       : "custom";
    if (items == nullptr || !*items) {
      std::string why =
          items != nullptr ? items->error().message
                           : fmt::format("no {0} metrics API ({0}.metrics.k8s.io) registered", api);
      return Error(Code::kUnavailable,
                   fmt::format("unable to fetch metrics from {} metrics API: {}", api, why));
    }
    if (of_resource || source.type == "Pods") {
      Loads loads = loads_of(**items, o_.autoscaler.ns());
      return propose(source.metric, current, o_.pods, loads, tolerance, now_);
    }
    auto sum = sum_of(**items);
    if (!sum) return sum.error();
    return propose(Total{*sum, source.metric.target, source.averaged}, current, o_.scale->present,
                   o_.pods, tolerance);
  }

  void describe(const Limited& limited, bool up) {
    if (!limited.stabilized) {
      set_condition("AbleToScale", true, "ReadyForNewScale",
                    "recommended size matches current size");
    } else {
      set_condition("AbleToScale", true, up ? "ScaleUpStabilized" : "ScaleDownStabilized",
                    up ? "recent recommendations were lower than current one, applying the lowest "
                         "recent recommendation"
                       : "recent recommendations were higher than current one, applying the "
                         "highest recent recommendation");
    }
    set_condition("ScalingLimited", limited.limited, limited.reason, limited.message);
  }

  void rescale(int64_t desired) {
    out_.replicas = desired;
    set_condition(
        "AbleToScale", true, "SucceededRescale",
        "the HPA controller was able to update the target scale to " + std::to_string(desired));
    out_.status["lastScaleTime"] = time_text(now_);
  }

  void warn(std::string_view reason, const std::string& message) {
    out_.events.push_back({std::string(reason), message});
  }

  void set_condition(std::string_view type, bool on, std::string_view reason,
                     std::string_view message) {
    json::array conditions = array_in(out_.status, "conditions");
    json::object next{{"type", type},
                      {"status", on ? "True" : "False"},
                      {"lastTransitionTime", time_text(now_)},
                      {"reason", reason},
                      {"message", message}};
    auto old = std::find_if(conditions.begin(), conditions.end(), [&](const json::value& c) {
      return text_in(c.as_object(), "type") == type;
    });
    if (old == conditions.end()) {
      conditions.push_back(std::move(next));
    } else {
      if (text_in(old->as_object(), "status") == text_in(next, "status"))
        next["lastTransitionTime"] = old->as_object().at("lastTransitionTime");
      *old = std::move(next);
    }
    out_.status["conditions"] = std::move(conditions);
  }

  const Observed& o_;
  const json::object& spec_;
  Behavior behavior_;
  Bounds bounds_;
  History& history_;
  int64_t now_;
  Plan out_;
};

}  // namespace

Plan plan(const Observed& observed, History* history, int64_t now) {
  return Planner(observed, *history, now).run();
}

}  // namespace kubus::controllers::autoscaler
