// The list of a workload's or node's Pods.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/value.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/quantity.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/graph/parts.h"

namespace kubus::graph {
namespace {

namespace json = boost::json;

json::array containers_of(const json::object& pod) {
  json::array out;
  for (bool init : {true, false}) {
    const json::array& statuses =
        array_in(object_in(pod, "status"), init ? "initContainerStatuses" : "containerStatuses");
    for (const json::value& spec :
         array_in(object_in(pod, "spec"), init ? "initContainers" : "containers")) {
      const json::value* status = nullptr;
      for (const json::value& one : statuses) {
        if (text_in(one, "name") == text_in(spec, "name")) status = &one;
      }
      const json::object &state = object_in(status, "state"), &needs = object_in(spec, "resources");
      out.push_back(json::object{{"name", text_in(spec, "name")},
                                 {"image", text_in(spec, "image")},
                                 {"init", init},
                                 {"state", state.empty() ? "waiting" : state.begin()->key()},
                                 {"restarts", number_in(status, "restartCount")},
                                 {"requests", object_in(needs, "requests")},
                                 {"limits", object_in(needs, "limits")}});
    }
  }
  return out;
}

// Returns the most that the Pod requests at one time: init containers run in turn, beside the
// sidecars before them.
Quantity requested_by(const json::object& spec, std::string_view resource) {
  auto amount = [&](const json::object& all) {
    return Quantity::parse(text_in(all, resource)).value_or(Quantity());
  };
  auto request = [&](const json::value& container) {
    return amount(object_in(object_in(container, "resources"), "requests"));
  };
  Quantity running, peak;
  for (const json::value& init : array_in(spec, "initContainers")) {
    peak = std::max(peak, running + request(init));
    if (text_in(init, "restartPolicy") == "Always") running = running + request(init);
  }
  for (const json::value& container : array_in(spec, "containers"))
    running = running + request(container);
  Quantity of_pod = amount(object_in(object_in(spec, "resources"), "requests"));
  return std::max({peak, running, of_pod}) + amount(object_in(spec, "overhead"));
}

json::object listed_pod(const Member& member) {
  const Object& pod = member.pod;
  json::object value = explanation::json_of(pod);
  const json::object& spec = object_in(value, "spec");
  std::string_view phase = text_in(object_in(value, "status"), "phase");
  json::array containers = containers_of(value);
  int64_t restarts = 0;
  for (const json::value& one : containers) restarts += number_in(one, "restarts");
  return {{"name", pod.name()},
          {"namespace", pod.ns()},
          {"uid", pod.uid()},
          {"health", name_of(member.summary.health)},
          {"state", member.summary.state},
          {"ended", phase == "Succeeded" || phase == "Failed"},
          {"node", text_in(spec, "nodeName")},
          {"created", codec::format_time(diagnosis::creation_of(pod))},
          {"restarts", restarts},
          {"cpuMilli", requested_by(spec, "cpu").milli()},
          {"memoryBytes", requested_by(spec, "memory").units()},
          {"containers", std::move(containers)}};
}

std::string_view sorted_member(std::string_view sort) {
  return sort.substr(sort.starts_with('-') ? 1 : 0);
}

// Returns the Pods in the order of Query::sort. Equal ones keep their order.
std::vector<const Member*> in_order(const std::vector<Member>& pods, std::string_view sort) {
  std::vector<const Member*> out;
  std::vector<std::pair<int64_t, std::string>> keys;
  for (const Member& one : pods) {
    out.push_back(&one);
    if (sort.empty()) continue;
    json::object item = listed_pod(one);
    keys.emplace_back(number_in(item, sorted_member(sort)), text_in(item, sorted_member(sort)));
  }
  if (sort.empty()) return out;
  std::ranges::stable_sort(out, [&](const Member* a, const Member* b) {
    if (sort.starts_with('-')) std::swap(a, b);
    return keys[a - pods.data()] < keys[b - pods.data()];
  });
  return out;
}

}  // namespace

Status check_sort(std::string_view sort) {
  constexpr std::array kMembers{"name",    "namespace", "state",    "node",
                                "created", "restarts",  "cpuMilli", "memoryBytes"};
  if (sort.empty() || std::ranges::count(kMembers, sorted_member(sort)) > 0) return {};
  return Error(Code::kBadRequest,
               fmt::format("parameter \"sort\": must be one of {}", fmt::join(kMembers, ", ")));
}

json::object pod_list_of(const Family& family, const Query& query) {
  json::object out{{"total", family.pods.size()}};
  for (Health health : {Health::kProblem, Health::kProgressing, Health::kHealthy, Health::kStopped})
    out[name_of(health)] = std::ranges::count(family.pods, health,
                                              [](const Member& one) { return one.summary.health; });
  std::vector<const Member*> pods = in_order(family.pods, query.sort);
  json::array& items = out["items"].emplace_array();
  for (size_t i = query.offset; i < pods.size() && items.size() < query.limit; ++i)
    items.push_back(listed_pod(*pods[i]));
  return out;
}

}  // namespace kubus::graph
