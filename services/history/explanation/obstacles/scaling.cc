// Why an autoscaler is at its maximum, or can't scale.
#include <cmath>

#include "schemas/lib/custom_kind.h"
#include "schemas/lib/quantity.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/stuck.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;

std::optional<ObjectKey> scale_target_of(const Object& autoscaler, const schema::Registry& kinds) {
  json::object target = object_in(section_of(autoscaler, "spec"), "scaleTargetRef");
  const auto* kind = kind_of_owner(kinds, text_in(target, "apiVersion"), text_in(target, "kind"));
  if (kind == nullptr) return {};
  return ObjectKey{kind, std::string(autoscaler.ns()), string_in(target, "name")};
}

// Returns the member of a metric that its type names.
const json::object& body_of_metric(const json::value& metric) {
  std::string type = string_in(metric, "type");
  return object_in(metric, type.replace(0, 1, to_lower(type.substr(0, 1))));
}

double millis_in(const json::object& holder, std::string_view field) {
  auto amount = Quantity::parse(text_in(holder, field));
  return static_cast<double>(amount ? amount->milli() : 0);
}

// Returns the request that a metric's utilization refers to; 0 if a container lacks it.
double request_under(const json::object& metric, const json::object& pod) {
  double sum = 0;
  for (const json::value& container : array_in(object_in(pod, "spec"), "containers")) {
    if (metric.contains("container") && text_in(metric, "container") != text_in(container, "name"))
      continue;
    double one = millis_in(object_in(object_in(container, "resources"), "requests"),
                           text_in(metric, "name"));
    if (one == 0) return 0;
    sum += one;
  }
  return sum;
}

class ScalingCase {
 public:
  ScalingCase(Reader& reader, const Case& problem, Explanation* out)
      : reader_(reader),
        finding_(problem.finding),
        key_(finding_.subject),
        status_(section_of(problem.workload, "status")),
        target_(scale_target_of(problem.workload, reader.kinds())),
        changes_(touching(changes_of(reader, key_),
                          {"spec.maxReplicas", "spec.metrics", "spec.scaleTargetRef"})),
        out_(out) {}

  Repair at_maximum() {
    add_changes_of_requests();
    Repair repair = check("the Pods that the load needs",
                          "the maximum is enough for the present load", &ScalingCase::load_fits);
    if (!out_->cause) repair = blame_lower_maximum();
    if (!out_->cause) out_->evidence = "No recorded change explains it. The load may have grown.";
    list_unblamed(changes_, out_);
    repair.by_hand =
        fmt::format("raise maxReplicas of {}, or reduce the load", name_in(key_, key_.ns));
    return repair;
  }

  Repair failing() {
    Repair repair;
    if (has_target(Scene(reader_)) == false) {
      if (target_) add_changes(*target_, {});
      repair = check("its target", "its target exists", &ScalingCase::has_target);
      repair.by_hand = "correct scaleTargetRef, or create the target";
    } else if (has_requests(Scene(reader_)) == false) {
      add_changes_of_requests();
      repair =
          check("the requests of the Pods", "each container has the request that the metric needs",
                &ScalingCase::has_requests);
      repair.by_hand = "give each container a request for the metric's resource";
    } else {
      repair = blame_new_metric();
      if (!out_->cause && target_) repair.root = reader_.diagnose(*target_, true);
      repair.by_hand = "check the source of the metrics: `kubus top pods`, or the metrics adapter";
    }
    list_unblamed(changes_, out_);
    return repair;
  }

 private:
  using Test = std::optional<bool> (ScalingCase::*)(const Scene&) const;
  static constexpr int64_t kSyncSeconds = 20;

  // Whether the failure began with the autoscaler's first pass after the change, or earlier.
  bool failed_since(const Change& change) const {
    return finding_.start <= change.time_ns / kSecond + kSyncSeconds;
  }

  Repair check(const char* name, const char* success, Test test) {
    std::erase_if(changes_, [&](const Change& change) {
      return change.type == Change::Type::kCreated && !failed_since(change);
    });
    return prove(reader_,
                 {name, success, {}, [&](const Scene& scene) { return (this->*test)(scene); }},
                 changes_, out_);
  }

  void add_changes(const ObjectKey& key, PathParts parts) {
    std::ranges::move(touching(changes_of(reader_, key), parts), std::back_inserter(changes_));
  }

  void add_changes_of_requests() {
    std::vector<ObjectKey> inputs;
    add_changed(reader_, schema::builtin_kind("", "limitranges"), key_.ns,
                changes_.empty() ? 0 : changes_.back().revision, 0, &inputs);
    if (target_) inputs.push_back(*target_);
    for (const ObjectKey& key : inputs) add_changes(key, {".resources.", "].image", "spec.limits"});
  }

  std::optional<bool> has_target(const Scene& scene) const {
    auto target = scale_target_of(scene.get(key_), reader_.kinds());
    return !scene.get(key_) || (target && scene.get(*target));
  }

  std::optional<bool> has_requests(const Scene& scene) const {
    auto target = scale_target_of(scene.get(key_), reader_.kinds());
    json::object spec = section_of(scene.get(key_), "spec");
    json::object pod = target ? scene.new_pod(*target) : json::object();
    // A custom target may have no template, and a Pod may have requests of its own.
    if (target &&
        (pod_spec_in(scene.get(*target)).empty() || object_in(pod, "spec").contains("resources")))
      return {};
    return std::ranges::all_of(array_in(spec, "metrics"), [&](const json::value& metric) {
      const json::object& body = body_of_metric(metric);
      return !object_in(body, "target").contains("averageUtilization") ||
             request_under(body, pod) > 0;
    });
  }

  std::optional<bool> load_fits(const Scene& scene) const {
    json::object spec = section_of(scene.get(key_), "spec");
    const json::array &metrics = array_in(spec, "metrics"),
                      &values = array_in(status_, "currentMetrics");
    if (!target_ || metrics.empty() || metrics.size() > values.size()) return {};
    double load = 0;
    for (size_t i = 0; i < metrics.size(); ++i) {
      const json::object &body = body_of_metric(metrics[i]), &value = body_of_metric(values[i]);
      const json::object& target = object_in(body, "target");
      const char* field = target.contains("value") ? "value" : "averageValue";
      auto percent = static_cast<double>(number_in(target, "averageUtilization"));
      double aim = percent > 0 ? request_under(body, scene.new_pod(*target_)) * percent / 100
                               : millis_in(target, field);
      if (aim <= 0 || value_in(body, "name") != value_in(value, "name")) return {};
      load = std::max(load, millis_in(object_in(value, "current"), field) / aim);
    }
    return std::ceil(load * static_cast<double>(number_in(status_, "currentReplicas"))) <=
           static_cast<double>(number_in(spec, "maxReplicas"));
  }

  // The earlier maximum may be too low as well. The change counts if it removed Pods or all room.
  Repair blame_lower_maximum() {
    std::vector<Change> all = touching(changes_of(reader_, key_), {"spec.maxReplicas"});
    if (all.empty() || all[0].type != Change::Type::kChanged) return {};
    Object before = reader_.get(key_, Revision(all[0].revision - 1));
    int64_t most = number_in(section_of(reader_.get(key_), "spec"), "maxReplicas");
    int64_t had = number_in(section_of(before, "status"), "desiredReplicas");
    if (had < most || number_in(section_of(before, "spec"), "maxReplicas") <= most) return {};
    return convict(
        all[0], had > most ? Certainty::kRecorded : Certainty::kInferred,
        fmt::format("The autoscaler already asked for {} when this change lowered its maximum.",
                    had),
        out_);
  }

  // The cluster measures resources itself. Other metrics need an adapter that has them.
  Repair blame_new_metric() {
    out_->checked.emplace_back("the autoscaler's metrics and target");
    for (const Change& change : touching(changes_, {".metric."})) {
      bool named = std::ranges::any_of(change.fields, [&](const inquiry::FieldChange& field) {
        return field.after && field.after->is_string() &&
               mentions(finding_.message, field.after->get_string());
      });
      if (named && failed_since(change))
        return convict(change, Certainty::kInferred,
                       "The error names the metric that this change set, and began with it.", out_);
    }
    out_->evidence = "No recorded change explains why the metrics are missing.";
    return {};
  }

  Reader& reader_;
  const diagnosis::Finding& finding_;
  const ObjectKey& key_;
  json::object status_;
  std::optional<ObjectKey> target_;
  std::vector<Change> changes_;
  Explanation* out_;
};

}  // namespace

std::optional<diagnosis::Finding> autoscaler_problem_of(Reader& reader, const Object& workload) {
  if (!workload.kind().namespaced || !replicas_of(workload)) return {};
  const auto& kind = schema::builtin_kind("autoscaling", "horizontalpodautoscalers");
  for (const Object& autoscaler : reader.list_if_permitted(kind, std::string(workload.ns()))) {
    if (scale_target_of(autoscaler, reader.kinds()) != workload.key()) continue;
    auto out = reader.diagnose(autoscaler.key(), false);
    if (!out) continue;
    out->subject = workload.key();
    out->related = autoscaler.key();
    out->consequence = true;
    out->impact = out->reason == diagnosis::Reason::kScalingLimited
                      ? "Its autoscaler is at its maximum"
                      : "Its autoscaler doesn't work";
    return out;
  }
  return {};
}

Repair find_scaling_cause(Reader& reader, const Case& problem, Explanation* out) {
  ScalingCase scaling(reader, problem, out);
  return problem.finding.reason == diagnosis::Reason::kScalingLimited ? scaling.at_maximum()
                                                                      : scaling.failing();
}

}  // namespace kubus::explanation
