// Services that lose their backends, and connections that NetworkPolicies cut.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/confined.h"
#include "services/common/kinds/policy/connection.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/references/references.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

// Of comparisons of a Pod with a Service or a policy.
constexpr int64_t kMaxConnectionWork = 2'000'000;

const schema::KindInfo& policy_kind() {
  return schema::builtin_kind("networking.k8s.io", "networkpolicies");
}

struct Gap {
  bool lasts = false;
  int64_t longest_ns = 0;  // of those that ended
};

// Returns when a Service that had ready endpoints has had none. `ready`: their number at the end.
Gap gap_in(const std::vector<BackendStep>& steps, int ready) {
  Gap out;
  for (const BackendStep& step : steps) ready -= step.added;
  if (ready <= 0) return out;
  int64_t since = 0;
  for (const BackendStep& step : steps) {
    ready += step.added;
    if (ready <= 0 && !out.lasts) since = step.time_ns;
    if (ready > 0 && out.lasts) out.longest_ns = std::max(out.longest_ns, step.time_ns - since);
    out.lasts = ready <= 0;
  }
  return out;
}

policy::End end_at(const Object& pod) {
  return {pod, pods::address_of(pod, ip::Family::kV4)};
}

// The Pods, Services and policies before the change, or after it.
struct Network {
  struct Route {
    boost::json::array ports;
    std::vector<Object> backends;
  };

  // Returns whether the caller reaches a backend at one of the Service's ports; nullopt: there is
  // none.
  std::optional<bool> reaches(const policy::End& from, const Route& route,
                              const boost::json::value& port, int64_t* work) {
    auto find_namespace = [&](std::string_view name) { return namespaces[std::string(name)]; };
    std::optional<bool> out;
    for (const Object& to : route.backends) {
      policy::Connection c{from, end_at(to), 0, string_in(port, "protocol")};
      std::string_view name = text_in(port, "targetPort");
      c.port = name.empty() ? static_cast<int>(number_in(port, "targetPort"))
                            : pods::named_port(to, name, c.protocol);
      if (c.port == 0) continue;
      const auto &near = policies[std::string(from.pod ? from.pod.ns() : "")],
                 &far = policies[std::string(to.ns())];
      *work += 1 + std::ssize(near) + std::ssize(far);
      const bool passes = policy::passes_confinement(far, c, find_namespace);
      met_confinement = met_confinement || !passes;
      out = passes && policy::admits(near, c, false, find_namespace) &&
            policy::admits(far, c, true, find_namespace);
      if (*out) break;
    }
    return out;
  }

  Route route_of(const Object& service, int64_t* work) const {
    Route out{array_in(codec::part_to_value(service.kind(), service.bytes(), "spec"), "ports"), {}};
    auto selector = selectors::LabelSelector::parse(diagnosis::selector_of(service));
    auto at = by_namespace.find(service.ns());
    if (!selector || selector->everything() || at == by_namespace.end()) return out;
    *work += std::ssize(at->second);
    std::ranges::copy_if(at->second, std::back_inserter(out.backends),
                         [&](const Object& pod) { return policy::matches(*selector, pod); });
    return out;
  }

  std::map<ObjectKey, Object> workloads;                                 // one Pod of each
  std::map<std::string, std::vector<Object>, std::less<>> by_namespace;  // those Pods
  std::map<ObjectKey, Object> services;
  std::map<std::string, Object> namespaces;
  std::map<std::string, std::vector<policy::Policy>> policies;
  bool met_confinement = false;  // set by reaches()
};

// Returns the objects as they were before the change, given the present ones.
std::vector<Object> before_change(const Record& record, const schema::KindInfo& kind,
                                  std::vector<Object> objects) {
  std::erase_if(objects, [&](const Object& object) {
    return record.spans.contains({object.key(), std::string(object.uid())});
  });
  for (const Span* span : record.of(kind)) {
    if (span->first) objects.push_back(span->first);
  }
  return objects;
}

void add_to_network(Trial& trial, const Object& object, Network* network) {
  std::string_view resource = object.kind().builtin_resource();
  if (resource == "services") network->services[object.key()] = object;
  if (resource == "namespaces") network->namespaces[std::string(object.name())] = object;
  if (resource == "networkpolicies") {
    if (auto read = policy::read_policy(object))
      network->policies[std::string(object.ns())].push_back(*std::move(read));
  }
  if (resource != "pods" || object.terminating() || pods::is_finished(object)) return;
  Object& newest = network->workloads[trial.workload_of(object)];
  if (!newest || newest.revision() < object.revision()) newest = object;
}

// Whether the change has touched a policy, or something that policies select by.
bool may_cut_connections(Trial& trial) {
  const Record& record = trial.record;
  if (!record.of(policy_kind()).empty()) return true;
  auto is_confined = [](const Span* span) { return policy::confines_network(span->last); };
  if (std::ranges::any_of(record.of(schema::builtin_kind("", "namespaces")), is_confined))
    return true;
  if (trial.empties_node || trial.list(policy_kind(), "").empty()) return false;
  return std::ranges::any_of(std::array{"pods", "services", "namespaces"}, [&](const char* name) {
    return !record.of(schema::builtin_kind("", name)).empty();
  });
}

class ConnectionReader {
 public:
  explicit ConnectionReader(Trial& trial) : trial_(trial) {
    for (const schema::KindInfo* kind :
         {&policy_kind(), &schema::builtin_kind("", "pods"), &schema::builtin_kind("", "services"),
          &schema::builtin_kind("", "namespaces")}) {
      std::vector<Object> present = trial.list(*kind, "");
      for (const Object& object : present) add_to_network(trial, object, &after_);
      for (const Object& object : before_change(trial.record, *kind, std::move(present)))
        add_to_network(trial, object, &before_);
      for (const Span* span : trial.record.of(*kind))
        touched_.emplace(kind->namespaced ? span->last.ns() : span->last.name());
    }
    for (Network* network : {&before_, &after_}) {
      for (const auto& [key, pod] : network->workloads)
        network->by_namespace[key.ns].push_back(pod);
    }
  }

  // Returns false if the work was too much for all Services.
  bool read() {
    for (bool near : {true, false}) {
      for (const auto& [key, service] : after_.services) {
        if (work_ > kMaxConnectionWork) return false;
        if (touched_.contains(key.ns) == near && before_.services.contains(key)) read(key, service);
      }
    }
    return work_ <= kMaxConnectionWork;
  }

 private:
  bool is_cut(const policy::End& was, const policy::End& is, const Network::Route& old_route,
              const Network::Route& new_route) {
    for (const boost::json::value& port : new_route.ports) {
      auto old_port = std::ranges::find_if(old_route.ports, [&](const boost::json::value& other) {
        return number_in(other, "port") == number_in(port, "port") &&
               text_in(other, "protocol") == text_in(port, "protocol");
      });
      if (old_port != old_route.ports.end() &&
          after_.reaches(is, new_route, port, &work_) == false &&
          before_.reaches(was, old_route, *old_port, &work_) == true)
        return true;
    }
    return false;
  }

  // What the asker may not read is left out: even a count would confirm guesses about its labels.
  bool is_visible(const ObjectKey& key) {
    return trial_.sight().reads(key) && trial_.sight().lists(policy_kind(), key.ns);
  }

  void read(const ObjectKey& key, const Object& service) {
    if (!is_visible(key)) return;
    Network::Route old_route = before_.route_of(before_.services[key], &work_),
                   new_route = after_.route_of(service, &work_);
    std::vector<std::string> callers;
    std::string reason;
    policy::End controller{.ingress_controller = true}, outside;
    std::string routes =
        is_cut(controller, controller, old_route, new_route) ? routes_to(trial_, key) : "";
    if (!routes.empty()) callers.emplace_back("the Ingress controller");
    auto spec = codec::part_to_value(service.kind(), service.bytes(), "spec");
    bool exposed = text_in(spec, "type") == "NodePort" || text_in(spec, "type") == "LoadBalancer";
    if (exposed && is_cut(outside, outside, old_route, new_route))
      callers.emplace_back("outside the cluster");
    for (const auto& [caller, pod] : after_.workloads) {
      if (++work_ > kMaxConnectionWork) break;
      if (!touched_.contains(key.ns) && !touched_.contains(caller.ns)) continue;
      auto was = before_.workloads.find(caller);
      after_.met_confinement = false;
      if (was != before_.workloads.end() &&
          std::ranges::count(new_route.backends, pod.uid(), &Object::uid) == 0 &&
          is_cut(end_at(was->second), end_at(pod), old_route, new_route) && is_visible(caller)) {
        callers.push_back(trial_.name(caller));
        if (after_.met_confinement)
          reason = fmt::format(" In that state, {}.", policy::pod_refusal(caller.ns, key.ns));
      }
    }
    if (callers.empty()) return;
    // Whether a workload calls the Service is unknown, but a route says that it does.
    trial_
        .note("ConnectionCut", routes.empty() ? Level::kWarning : Level::kProblem, key,
              fmt::format("{} {} cut connections to {} from {}.{}{}",
                          reason.empty() ? "NetworkPolicies" : "The change", kWould,
                          trial_.name(key), enumeration(callers), routes, reason))
        .consequence.count = callers.size();
  }

  Trial& trial_;
  Network before_, after_;
  std::set<std::string, std::less<>> touched_;  // namespaces
  int64_t work_ = 0;
};

}  // namespace

std::string routes_to(Trial& trial, const ObjectKey& service) {
  std::vector<std::string> names;
  for (std::string_view resource : requests::kRouteResources) {
    const schema::KindInfo* kind = &requests::route_kind(resource);
    // An Ingress can't lead into another namespace.
    for (const Object& route : trial.list(*kind, resource == "ingresses" ? service.ns : "")) {
      auto all =
          references::references_of(*kind, codec::to_value(*kind, route.bytes()).as_object());
      if (std::ranges::count(all, service, &references::Reference::target) > 0 &&
          trial.sight().reads(route.key()))
        names.push_back(trial.name(route.key()));
    }
  }
  if (names.empty()) return "";
  return fmt::format(" {} {} it.", enumeration(names), names.size() == 1 ? "uses" : "use");
}

void note_backends(Trial& trial) {
  const schema::KindInfo& slices = schema::builtin_kind("discovery.k8s.io", "endpointslices");
  for (const auto& [service, steps] : trial.record.backends) {
    if (std::ranges::none_of(steps, [](const BackendStep& step) { return step.added < 0; }))
      continue;
    auto problem = trial.record.problems.find(diagnosis::problem_key(service));
    if (problem != trial.record.problems.end() && problem->second.now) continue;
    int ready = 0;
    for (const Object& slice :
         trial.list(slices, service.ns, "kubernetes.io/service-name=" + service.name))
      ready += trial.record.backends_in(slice);
    Gap gap = gap_in(steps, ready);
    if (!gap.lasts && gap.longest_ns == 0) continue;
    std::string routes = routes_to(trial, service);
    auto is_removed = [&key = service](const Span* span) {
      return span->deleted && span->last.key() == key;
    };
    if (routes.empty() && std::ranges::any_of(trial.record.of(*service.kind), is_removed)) continue;
    trial.note("NoBackends", trial.lost_node.empty() ? Level::kWarning : Level::kProblem, service,
               fmt::format("{} {} have no backends{}.{}", trial.name(service), kWould,
                           gap.lasts ? "" : " " + for_how_long(gap.longest_ns), routes));
  }
}

void note_ingress_classes(Trial& trial) {
  const schema::KindInfo& classes = schema::builtin_kind("networking.k8s.io", "ingressclasses");
  const schema::KindInfo& ingresses = schema::builtin_kind("networking.k8s.io", "ingresses");
  if (trial.record.of(classes).empty() && trial.record.of(ingresses).empty()) return;
  auto has_class = [](const Object& ingress, const std::vector<Object>& all) {
    auto spec = codec::part_to_value(ingress.kind(), ingress.bytes(), "spec");
    std::string_view name = text_in(spec, "ingressClassName");
    return name.empty() || std::ranges::count(all, name, &Object::name) > 0;
  };
  std::vector<Object> after = trial.list(classes, ""),
                      before = before_change(trial.record, classes, after);
  for (const Object& ingress : trial.list(ingresses, "")) {
    auto span = trial.record.spans.find({ingress.key(), std::string(ingress.uid())});
    const Object& was = span == trial.record.spans.end() ? ingress : span->second.first;
    if (!was || has_class(ingress, after) || !has_class(was, before)) continue;
    Note& note =
        trial.note("IngressUnserved", Level::kProblem, ingress.key(),
                   fmt::format("{} {} no longer be served, because it has no IngressClass.",
                               trial.name(ingress.key()), kWould));
    note.visible = note.visible && trial.sight().lists(classes, "");
  }
}

void note_connections(Trial& trial) {
  if (!may_cut_connections(trial)) return;
  bool complete = ConnectionReader(trial).read();
  if (!trial.sight().lists(policy_kind(), "")) {
    if (trial.record.of(policy_kind()).empty()) return;
    trial.not_rehearsed.push_back(
        {"Connections", {}, "connections of objects that you may not read."});
  } else if (!complete) {
    trial.not_rehearsed.push_back(
        {"Connections", {}, "some connections to Services, because there are too many to check."});
  }
}

}  // namespace kubus::rehearsal
