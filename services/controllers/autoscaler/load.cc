#include "services/controllers/autoscaler/load.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/quantity.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::autoscaler {
namespace {

using core::v1::Container;
using core::v1::Pod;

constexpr int64_t kPercent = 100, kMillis = 1000;
// CPU usage of a Pod that starts says little about its load.
constexpr int64_t kStartSeconds = 300, kFirstReadySeconds = 30;

// The Pods of the target by what is known about them.
struct Groups {
  std::map<std::string_view, int64_t> measured;  // and ready: their usage
  std::vector<std::string_view> missing, unready;
};

template <class Quantities>
std::optional<int64_t> amount_in(const Quantities* list, std::string_view resource) {
  for (flatbuffers::uoffset_t i = 0; list && i < list->size(); ++i) {
    if (text_of(list->Get(i)->key()) != resource) continue;
    if (auto quantity = Quantity::parse(text_of(list->Get(i)->value()))) return quantity->milli();
  }
  return std::nullopt;
}

std::optional<int64_t> request_of(const Container& c, std::string_view resource) {
  return c.resources() ? amount_in(c.resources()->requests(), resource) : std::nullopt;
}

// Returns what a Pod requests; with a utilization target, containers without a request are an
// error.
Result<int64_t> request_of(const Object& pod, const Metric& metric) {
  if (!metric.utilization) return metric.target;
  const auto* spec = pod.as<Pod>()->spec();
  if (metric.container.empty() && spec && spec->resources()) {
    if (auto whole = amount_in(spec->resources()->requests(), metric.resource)) return *whole;
  }
  int64_t sum = 0;
  std::string missing;
  auto add = [&](const Container& c) {
    if (!metric.container.empty() && text_of(c.name()) != metric.container) return;
    auto request = request_of(c, metric.resource);
    if (!request) missing = text_of(c.name());
    sum += request.value_or(0);
  };
  for (flatbuffers::uoffset_t i = 0; spec && spec->containers() && i < spec->containers()->size();
       ++i)
    add(*spec->containers()->Get(i));
  for (flatbuffers::uoffset_t i = 0;
       spec && spec->init_containers() && i < spec->init_containers()->size(); ++i) {
    const Container& c = *spec->init_containers()->Get(i);
    if (text_of(c.restart_policy()) == "Always") add(c);
  }
  if (missing.empty()) return sum;
  return Error(Code::kInvalid, kMissingRequest + metric.resource + " in container " + missing +
                                   kOfPod + std::string(pod.name()));
}

// Returns nullopt if a container's usage isn't known.
std::optional<int64_t> usage_of(const Metric& metric, const PodLoad& load) {
  if (metric.resource.empty()) return load.custom;
  int64_t sum = 0;
  bool found = false;
  for (const usage::ContainerUsage& c : load.usage.containers) {
    if (!metric.container.empty() && c.name != metric.container) continue;
    if (!c.cpu_milli) return std::nullopt;
    sum += metric.resource == "cpu" ? *c.cpu_milli : c.memory_bytes * kMillis;
    found = true;
  }
  return found ? std::optional(sum) : std::nullopt;
}

// Returns whether a Pod's CPU usage is that of its start.
bool starts(const core::v1::PodStatus& status, const PodLoad& load, int64_t now) {
  const core::v1::PodCondition* ready = nullptr;
  for (flatbuffers::uoffset_t i = 0; status.conditions() && i < status.conditions()->size(); ++i) {
    if (text_of(status.conditions()->Get(i)->type()) == "Ready")
      ready = status.conditions()->Get(i);
  }
  if (ready == nullptr || !status.start_time()) return true;
  int64_t start = *status.start_time(), changed = ready->last_transition_time().value_or(0);
  bool unready = text_of(ready->status()) == "False";
  if (start + kStartSeconds > now)
    return unready || load.at < changed + load.usage.window_ms / kMillis;
  return unready && start + kFirstReadySeconds > changed;
}

Groups group(const Metric& metric, const std::vector<Object>& pods, const Loads& loads,
             int64_t now) {
  Groups out;
  for (const Object& pod : pods) {
    const auto* status = pod.as<Pod>()->status();
    std::string_view phase = status ? text_of(status->phase()) : "";
    if (!active(pod)) continue;
    if (phase == "Pending" || phase.empty()) {
      out.unready.push_back(pod.name());
      continue;
    }
    auto load = loads.find({std::string(pod.ns()), std::string(pod.name())});
    auto usage = load == loads.end() ? std::nullopt : usage_of(metric, load->second);
    if (!usage) {
      out.missing.push_back(pod.name());
    } else if (metric.resource == "cpu" && starts(*status, load->second, now)) {
      out.unready.push_back(pod.name());
    } else {
      out.measured[pod.name()] = *usage;
    }
  }
  return out;
}

// Returns usage in percent of the requests. 0 without requests.
double utilization_of(const std::map<std::string_view, int64_t>& usage,
                      const std::map<std::string_view, int64_t>& requests) {
  double used = 0, requested = 0;
  for (const auto& [pod, amount] : usage) {
    used += static_cast<double>(amount);
    requested += static_cast<double>(requests.at(pod));
  }
  return requested == 0 ? 0 : std::floor(used * kPercent / requested);
}

// Adds Pods without figures, so that they count against the change: as idle if more Pods are
// needed, as busy if fewer are. `ratio`: of usage to target, without them.
void assume(Groups* groups, const std::map<std::string_view, int64_t>& requests, double ratio,
            int64_t target) {
  int64_t percent = ratio < 1 ? std::max(kPercent, target) : 0;
  if (ratio == 1) return;
  for (std::string_view pod : groups->missing)
    groups->measured[pod] = requests.at(pod) * percent / kPercent;
  if (ratio < 1) return;
  for (std::string_view pod : groups->unready) groups->measured[pod] = 0;
}

// Servers may report anything: sums of such values must not overflow.
std::optional<int64_t> reported_milli(JsonFields from, std::string_view key) {
  constexpr int64_t kMaxUnits = int64_t{1} << 44;
  auto quantity = Quantity::parse(text_in(from, key));
  if (!quantity) return std::nullopt;
  return std::clamp(*quantity, Quantity::of(-kMaxUnits), Quantity::of(kMaxUnits)).milli();
}

int64_t replicas_for(double needed) {
  return static_cast<int64_t>(std::clamp(std::ceil(needed), 0.0, double{INT32_MAX}));
}

bool runs_ready(const Object& pod) {
  const auto* status = pod.as<Pod>()->status();
  if (status == nullptr || text_of(status->phase()) != "Running") return false;
  return status_of_condition(status, "Ready") == "True";
}

}  // namespace

Result<Proposal> propose(const Metric& metric, int64_t current, const std::vector<Object>& pods,
                         const Loads& loads, const Tolerance& tolerance, int64_t now) {
  if (pods.empty())
    return Error(Code::kNotFound, "no pods returned by selector while calculating replica count");
  std::map<std::string_view, int64_t> requests;
  for (const Object& pod : pods) {
    if (!active(pod)) continue;
    auto request = request_of(pod, metric);
    if (!request) return request.error();
    requests[pod.name()] = *request;
  }
  Groups groups = group(metric, pods, loads, now);
  auto& usage = groups.measured;
  if (usage.empty())
    return Error(Code::kUnavailable,
                 "did not receive metrics for targeted pods (pods might be unready)");
  // With a target for each Pod, the target counts as the Pods' requests.
  int64_t target = metric.utilization ? metric.target : kPercent;
  auto ratio_to_target = [&] {
    return utilization_of(usage, requests) / static_cast<double>(target);
  };
  Proposal out{current, static_cast<int64_t>(utilization_of(usage, requests)), 0};
  __extension__ __int128 sum = 0;
  for (const auto& [pod, amount] : usage) sum += amount;
  out.average = static_cast<int64_t>(sum / static_cast<int64_t>(usage.size()));
  double before = ratio_to_target();
  assume(&groups, requests, before, target);
  double ratio = ratio_to_target();
  bool reversed = (before < 1 && ratio > 1) || (before > 1 && ratio < 1);
  if (reversed || (ratio >= 1 - tolerance.down && ratio <= 1 + tolerance.up)) return out;
  auto wanted = replicas_for(ratio * static_cast<double>(usage.size()));
  if ((ratio < 1 && wanted < current) || (ratio > 1 && wanted > current)) out.replicas = wanted;
  return out;
}

Result<Proposal> propose(const Total& total, int64_t current, int64_t present,
                         const std::vector<Object>& pods, const Tolerance& tolerance) {
  double ratio =
      static_cast<double>(total.value) / static_cast<double>(std::max<int64_t>(total.target, 1));
  auto tolerated = [&](double r) { return r >= 1 - tolerance.down && r <= 1 + tolerance.up; };
  if (total.averaged) {
    int64_t count = std::max<int64_t>(present, 1);
    bool stays = present > 0 && tolerated(ratio / static_cast<double>(count));
    return Proposal{stays ? current : replicas_for(ratio), 0, (total.value + count - 1) / count};
  }
  if (current == 0) return Proposal{replicas_for(ratio), 0, total.value};
  if (tolerated(ratio)) return Proposal{current, 0, total.value};
  if (pods.empty())
    return Error(Code::kNotFound, "no pods returned by selector while calculating replica count");
  auto ready = static_cast<double>(std::ranges::count_if(pods, runs_ready));
  return Proposal{replicas_for(ratio * ready), 0, total.value};
}

Loads loads_of(const boost::json::array& items, std::string_view ns) {
  // Such as "15.2s". A longer window has minutes first, and then counts as less than it is.
  auto window_ms = [](const std::string& text) {
    constexpr double kLongest = 3600;
    double seconds = std::strtod(text.c_str(), nullptr);
    return seconds > 0 && seconds < kLongest ? static_cast<int64_t>(seconds * kMillis) : 0;
  };
  Loads out;
  for (const boost::json::value& item : items) {
    const auto& described = object_in(item, "describedObject");
    std::string name =
        string_in(described.empty() ? object_in(item, "metadata") : described, "name");
    PodLoad& load = out[{std::string(ns), name}];
    load.at = codec::parse_time(text_in(item, "timestamp")).value_or(0);
    load.custom = reported_milli(item, "value");
    load.usage.window_ms = window_ms(string_in(item, "window"));
    for (const boost::json::value& c : array_in(item, "containers")) {
      const auto& used = object_in(c, "usage");
      load.usage.containers.push_back({string_in(c, "name"), reported_milli(used, "cpu"),
                                       reported_milli(used, "memory").value_or(0) / kMillis});
    }
  }
  return out;
}

Result<int64_t> sum_of(const boost::json::array& items) {
  constexpr int64_t kMaxSum = INT64_MAX / 2;
  if (items.empty()) return Error(Code::kNotFound, "no metrics returned");
  int64_t sum = 0;
  for (const boost::json::value& item : items) {
    auto value = reported_milli(item, "value");
    if (!value) return Error(Code::kInvalid, "a value is no quantity");
    sum = std::clamp(sum + *value, -kMaxSum, kMaxSum);
  }
  return sum;
}

}  // namespace kubus::controllers::autoscaler
