#include "schemas/lib/versions/autoscaler.h"

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <cctype>
#include <span>
#include <string>
#include <string_view>

#include "schemas/lib/base/json_fields.h"

namespace kubus::versions {
namespace {

namespace json = boost::json;

constexpr std::string_view kMetrics = "autoscaling.alpha.kubernetes.io/metrics";
constexpr std::string_view kCurrentMetrics = "autoscaling.alpha.kubernetes.io/current-metrics";
constexpr std::string_view kConditions = "autoscaling.alpha.kubernetes.io/conditions";
constexpr std::string_view kBehavior = "autoscaling.alpha.kubernetes.io/behavior";
constexpr std::string_view kTarget = "targetCPUUtilizationPercentage";
constexpr std::string_view kCurrent = "currentCPUUtilizationPercentage";

// A field of a metric's source. In v2 it can be part of a struct: metric, target or current.
struct Field {
  std::string_view v1, part, v2;
};
constexpr Field kResource[] = {{"name", "", "name"},
                               {"container", "", "container"},
                               {"targetAverageUtilization", "target", "averageUtilization"},
                               {"targetAverageValue", "target", "averageValue"},
                               {"currentAverageUtilization", "current", "averageUtilization"},
                               {"currentAverageValue", "current", "averageValue"}};
constexpr Field kPods[] = {{"metricName", "metric", "name"},
                           {"selector", "metric", "selector"},
                           {"targetAverageValue", "target", "averageValue"},
                           {"currentAverageValue", "current", "averageValue"}};
constexpr Field kExternal[] = {
    {"metricName", "metric", "name"},     {"metricSelector", "metric", "selector"},
    {"targetValue", "target", "value"},   {"targetAverageValue", "target", "averageValue"},
    {"currentValue", "current", "value"}, {"currentAverageValue", "current", "averageValue"}};
// The average has the same name in targets and in statuses.
constexpr Field kObjectTarget[] = {{"target", "", "describedObject"},
                                   {"metricName", "metric", "name"},
                                   {"selector", "metric", "selector"},
                                   {"targetValue", "target", "value"},
                                   {"averageValue", "target", "averageValue"}};
constexpr Field kObjectStatus[] = {{"target", "", "describedObject"},
                                   {"metricName", "metric", "name"},
                                   {"selector", "metric", "selector"},
                                   {"currentValue", "current", "value"},
                                   {"averageValue", "current", "averageValue"}};

std::span<const Field> fields_of(std::string_view source, bool status) {
  if (source == "resource" || source == "containerResource") return kResource;
  if (source == "pods") return kPods;
  if (source == "external") return kExternal;
  if (source == "object") return status ? kObjectStatus : kObjectTarget;
  return {};
}

json::object* object_at(json::object* o, std::string_view key) {
  json::value* v = o == nullptr ? nullptr : o->if_contains(key);
  return v == nullptr ? nullptr : v->if_object();
}

// Calls f(source, fields) for each struct of a metric, and replaces it by the result.
template <class F>
json::value changed(json::value metric, bool status, F f) {
  if (json::object* o = metric.if_object()) {
    for (auto& entry : *o) {
      if (json::object* source = entry.value().if_object())
        entry.value() = f(*source, fields_of(entry.key(), status));
    }
  }
  return metric;
}

json::object to_v1(json::object& source, std::span<const Field> fields) {
  json::object out;
  for (const Field& f : fields) {
    json::object* from = f.part.empty() ? &source : object_at(&source, f.part);
    if (json::value* v = from == nullptr ? nullptr : from->if_contains(f.v2)) out[f.v1] = *v;
  }
  return out;
}

std::string_view target_type(const json::object& target) {
  if (target.contains("averageUtilization")) return "Utilization";
  return target.contains("averageValue") ? "AverageValue" : "Value";
}

json::object to_v2(json::object& source, std::span<const Field> fields) {
  json::object out;
  for (const Field& f : fields) {
    json::value* v = source.if_contains(f.v1);
    if (v != nullptr) (f.part.empty() ? out : make_object(out, f.part))[f.v2] = *v;
  }
  if (json::object* target = object_at(&out, "target")) {
    (*target)["type"] = target_type(*target);
    // v1 always has the total of an object's metric.
    if (target->contains("averageValue") && target->contains("value") &&
        target->at("value") == "0") {
      target->erase("value");
    }
  }
  return out;
}

// The utilization of cpu in a metric or its status; null: it is about something else.
const json::value* cpu_utilization(json::value& metric, std::string_view part) {
  json::object* resource = object_at(metric.if_object(), "resource");
  const json::value* name = resource == nullptr ? nullptr : resource->if_contains("name");
  json::object* values = object_at(resource, part);
  bool cpu = name != nullptr && *name == "cpu" && values != nullptr;
  return cpu ? values->if_contains("averageUtilization") : nullptr;
}

// The names of the fields in the annotation for the behavior begin with capitals.
json::value renamed(const json::value& v, int (*first)(int)) {
  if (const json::array* list = v.if_array()) {
    json::array out;
    for (const json::value& e : *list) out.push_back(renamed(e, first));
    return out;
  }
  const json::object* o = v.if_object();
  if (o == nullptr) return v;
  json::object out;
  for (const auto& [key, value] : *o) {
    std::string name(key);
    if (!name.empty()) name[0] = static_cast<char>(first(static_cast<unsigned char>(name[0])));
    if (!value.is_null()) out[name] = renamed(value, first);
  }
  return out;
}

class Annotations {
 public:
  explicit Annotations(json::object* object) : object_(*object) {}

  void put(std::string_view key, const json::value& v) {
    make_object(make_object(object_, "metadata"), "annotations")[key] = json::serialize(v);
  }
  // Removes the annotation. Returns null if it is absent or not JSON.
  json::value take(std::string_view key) {
    json::object* all = object_at(object_at(&object_, "metadata"), "annotations");
    json::value* text = all == nullptr ? nullptr : all->if_contains(key);
    if (text == nullptr) return nullptr;
    boost::system::error_code error;
    json::value v = text->is_string() ? json::parse(text->get_string(), error) : json::value();
    all->erase(key);
    if (all->empty()) object_at(&object_, "metadata")->erase("annotations");
    return error ? json::value() : v;
  }

 private:
  json::object& object_;
};

void spec_from_v2(json::object& spec, Annotations annotations) {
  if (json::value* list = spec.if_contains("metrics"); list != nullptr && list->is_array()) {
    json::array others;
    for (json::value& metric : list->get_array()) {
      const json::value* target =
          spec.contains(kTarget) ? nullptr : cpu_utilization(metric, "target");
      if (target != nullptr) {
        spec[kTarget] = *target;
      } else {
        others.push_back(changed(metric, false, to_v1));
      }
    }
    if (!others.empty()) annotations.put(kMetrics, others);
  }
  if (const json::value* behavior = spec.if_contains("behavior"))
    annotations.put(kBehavior, renamed(*behavior, std::toupper));
  spec.erase("metrics");
  spec.erase("behavior");
}

void status_from_v2(json::object& status, Annotations annotations) {
  json::value* list = status.if_contains("currentMetrics");
  if (list != nullptr && list->is_array() && !list->get_array().empty()) {
    json::array all;
    for (json::value& metric : list->get_array()) {
      if (const json::value* now = cpu_utilization(metric, "current")) status[kCurrent] = *now;
      all.push_back(changed(metric, true, to_v1));
    }
    annotations.put(kCurrentMetrics, all);
  }
  if (const json::value* conditions = status.if_contains("conditions"))
    annotations.put(kConditions, *conditions);
  status.erase("currentMetrics");
  status.erase("conditions");
}

// The metrics in an annotation, behind those in `first`.
json::array metrics_in(const json::value& annotation, bool status, json::array first) {
  const json::array* list = annotation.if_array();
  for (size_t i = 0; list != nullptr && i < list->size(); ++i)
    first.push_back(changed((*list)[i], status, to_v2));
  return first;
}

json::object cpu_metric(std::string_view part, json::object values) {
  return {{"type", "Resource"}, {"resource", {{"name", "cpu"}, {part, std::move(values)}}}};
}

}  // namespace

void autoscaler_from_v2(json::object* object) {
  make_object(*object, "metadata");  // now, as a new member moves the others
  Annotations annotations(object);
  if (json::object* spec = object_at(object, "spec")) spec_from_v2(*spec, annotations);
  if (json::object* status = object_at(object, "status")) status_from_v2(*status, annotations);
}

void autoscaler_to_v2(json::object* object) {
  Annotations annotations(object);
  json::array metrics;
  json::object* spec = object_at(object, "spec");
  if (json::value* target = spec == nullptr ? nullptr : spec->if_contains(kTarget)) {
    metrics.push_back(
        cpu_metric("target", {{"type", "Utilization"}, {"averageUtilization", *target}}));
    spec->erase(kTarget);
  }
  metrics = metrics_in(annotations.take(kMetrics), false, std::move(metrics));
  if (!metrics.empty()) make_object(*object, "spec")["metrics"] = std::move(metrics);
  if (json::value behavior = annotations.take(kBehavior); behavior.is_object())
    make_object(*object, "spec")["behavior"] = renamed(behavior, std::tolower);

  json::object* status = object_at(object, "status");
  json::array current = metrics_in(annotations.take(kCurrentMetrics), true, {});
  if (json::value* now = status == nullptr ? nullptr : status->if_contains(kCurrent)) {
    if (current.empty()) current.push_back(cpu_metric("current", {{"averageUtilization", *now}}));
    status->erase(kCurrent);
  }
  if (!current.empty()) make_object(*object, "status")["currentMetrics"] = std::move(current);
  if (json::value conditions = annotations.take(kConditions); conditions.is_array())
    make_object(*object, "status")["conditions"] = std::move(conditions);
}

}  // namespace kubus::versions
