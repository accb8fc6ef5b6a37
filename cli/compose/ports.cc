#include "cli/compose/ports.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>

#include "cli/apply/dependent_steps.h"
#include "cli/compose/owned.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/sockets/listeners.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/machine_ports/owners.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

std::string_view label_of(const json::value& object, std::string_view name) {
  return text_in(object_in(object_in(object, "metadata"), "labels"), name);
}

std::vector<PublishedPort> ports_of_pod(const json::value& pod) {
  const json::object& metadata = object_in(pod, "metadata");
  std::string owner = fmt::format("pod/{} in the namespace {}", text_in(metadata, "name"),
                                  text_in(metadata, "namespace"));
  std::vector<PublishedPort> out;
  for (const json::value& container : array_in(object_in(pod, "spec"), "containers")) {
    for (const json::value& port : array_in(container, "ports")) {
      int64_t number = number_in(port, "hostPort");
      if (number == 0) continue;
      std::string address = string_in(port, "hostIP");
      out.push_back(
          {"", owner, address == "0.0.0.0" ? "" : address, string_in(port, "protocol"), number});
    }
  }
  return out;
}

struct PortsInUse {
  std::vector<PublishedPort> own, others;  // own: of Pods that `up` keeps up to date or deletes
  std::set<std::string> on_host;           // own services that run in the node's network
};

PortsInUse ports_in_use(const Translation& translation, const PortSurroundings& around) {
  PortsInUse out;
  for (const json::value& pod : around.pods) {
    const json::object &metadata = object_in(pod, "metadata"), &spec = object_in(pod, "spec");
    std::string_view phase = text_in(object_in(pod, "status"), "phase");
    std::string service(label_of(pod, kServiceLabel));
    if (phase == "Succeeded" || phase == "Failed" || text_in(spec, "nodeName").empty()) continue;
    bool wanted = std::any_of(translation.workloads.begin(), translation.workloads.end(),
                              [&](const Workload& w) { return w.service == service; });
    bool own = text_in(metadata, "namespace") == around.ns &&
               label_of(pod, kProjectLabel) == around.project &&
               (wanted || (around.remove_orphans && translation.inactive.count(service) == 0));
    if (!own && !text_in(metadata, "deletionTimestamp").empty()) continue;
    if (own && flag_in(spec, "hostNetwork")) out.on_host.insert(service);
    for (PublishedPort& port : ports_of_pod(pod))
      (own ? out.own : out.others).push_back(std::move(port));
  }
  return out;
}

// Whether whoever has `wide` has `port` too.
bool covers_port(const PublishedPort& wide, const PublishedPort& port) {
  return wide.number == port.number && wide.protocol == port.protocol &&
         (wide.address.empty() || wide.address == port.address);
}

// Refuses if the Pods that exclude each other at `port` outnumber the nodes.
Status check_enough_nodes(const PublishedPort& port, const std::vector<PublishedPort>& all,
                          size_t nodes) {
  std::set<std::string> owners;
  std::string names;
  int64_t pods = 0;
  const PublishedPort* last = nullptr;  // in the files
  for (const PublishedPort& one : all) {
    if (one.pods == 0 || !covers_port(one, port) || !owners.insert(one.owner).second) continue;
    pods += one.pods;
    names += fmt::format("{}{}{}", names.empty() ? "" : " and ",
                         one.pods > 1 ? fmt::format("{} replicas of ", one.pods) : "", one.owner);
    if (one.place.empty()) continue;
    names += fmt::format(" ({})", one.place);
    last = &one;
  }
  if (last == nullptr || pods <= static_cast<int64_t>(nodes)) return {};
  return Error(
      Code::kConflict,
      fmt::format("{}: {} publish the port {}/{}; that needs {} nodes, and the cluster has "
                  "{}. Publish another port; nothing was changed",
                  last->place, names, port.number, to_lower(port.protocol), pods, nodes));
}

// Whether the workload's Pods may run on the machine of this program.
bool may_run_here(const Workload& workload, const json::array& nodes) {
  json::error_code code;
  const json::value* selector =
      workload.object.at("spec").find_pointer("/template/spec/nodeSelector", code);
  for (const json::value& node : nodes) {
    if (selector != nullptr &&
        !std::all_of(selector->as_object().begin(), selector->as_object().end(),
                     [&](const json::key_value_pair& label) {
                       return label_of(node, label.key()) == label.value().as_string().c_str();
                     }))
      continue;
    for (const json::value& entry : array_in(object_in(node, "status"), "addresses")) {
      std::string address = string_in(entry, "address");
      in_addr parsed{};
      if (inet_pton(AF_INET, address.c_str(), &parsed) == 1 && free_port(address, 0) != 0)
        return true;
    }
  }
  return false;
}

// Whether a program of this machine has the port. The node publishes ports by rewriting addresses,
// so it wouldn't notice.
bool is_bound_here(const PublishedPort& port) {
  const auto wanted = ip::parse_address(port.address);
  return std::ranges::any_of(sockets::own_listeners(), [&](const sockets::Listener& one) {
    return one.port == port.number && one.protocol == port.protocol &&
           (!wanted || one.address.number == 0 || one.address == *wanted);
  });
}

// Whether an administrator has assigned the port to a workload of the namespace.
bool is_assigned(const PublishedPort& port, const PortSurroundings& around) {
  const std::string key =
      fmt::format("{}{}-{}", machine_ports::kAssignmentPrefix, port.number, port.protocol);
  return std::ranges::any_of(around.nodes, [&](const json::value& node) {
    return text_in(object_in(object_in(node, "metadata"), "annotations"), key)
        .starts_with(around.ns + "/");
  });
}

// Few users may read the nodes, so the store judges a Pod with the port in a dry run.
Status check_owner(Session& session, const PublishedPort& port, const std::string& ns) {
  const json::object mapping{{"containerPort", port.number},
                             {"hostPort", port.number},
                             {"hostIP", port.address},
                             {"protocol", port.protocol}};
  const json::object container{
      {"name", "c"}, {"image", "none"}, {"ports", json::array{json::value(mapping)}}};
  ApplyStep step;
  step.field_manager = kFieldManager;
  step.manifest.key = {&schema::builtin_kind("", "pods"), ns, "kubus-port-check"};
  step.manifest.value =
      json::object{{"apiVersion", "v1"},
                   {"kind", "Pod"},
                   {"metadata", json::object{{"name", step.manifest.key.name}}},
                   {"spec", json::object{{"containers", json::array{json::value(container)}}}}};
  const auto outcome = dry_run_steps(session, {step}, false).at(0);
  if (outcome) return {};
  // `up` is still to create the namespace.
  if (outcome.error().code == Code::kNotFound && ns != "default")
    return check_owner(session, port, "default");
  for (const Cause& cause : outcome.error().causes) {
    if (cause.reason != machine_ports::kRefusalReason) continue;
    return Error(Code::kConflict,
                 fmt::format("{}: {} can't publish its port: {}; nothing was changed", port.place,
                             port.owner, cause.message));
  }
  return {};
}

// Of a large range, only the first ports are checked.
Status check_owners(Session& session, const Translation& translation,
                    const PortSurroundings& around) {
  constexpr size_t kMaxChecks = 20;
  const PortsInUse used = ports_in_use(translation, around);
  for (const Workload& workload : translation.workloads) {
    // The program that listens may be the container that is replaced.
    if (used.on_host.contains(workload.service)) continue;
    for (size_t i = 0; i < std::min(workload.ports.size(), kMaxChecks); ++i) {
      if (Status s = check_owner(session, workload.ports[i], around.ns); !s) return s;
    }
  }
  return {};
}

// For a later Ingress, and for a present one in a cluster whose ports aren't exclusive.
void warn_of_web_ports(const Translation& translation) {
  for (const Workload& workload : translation.workloads) {
    for (const PublishedPort& port : workload.ports) {
      if (port.protocol == "TCP" && (port.number == 80 || port.number == 443))
        fmt::print(stderr,
                   "{}: while {} has the port {}, no Ingress can use it on that node; "
                   "`x-kubus-domain: HOST` shares it\n",
                   port.place, port.owner, port.number);
    }
  }
}

}  // namespace

Status check_ports(const Translation& translation, const PortSurroundings& around) {
  if (around.nodes.empty()) return {};
  PortsInUse used = ports_in_use(translation, around);
  std::vector<PublishedPort> all;
  for (const Workload& w : translation.workloads)
    all.insert(all.end(), w.ports.begin(), w.ports.end());
  all.insert(all.end(), used.others.begin(), used.others.end());
  for (const PublishedPort& port : all) {
    if (Status s = check_enough_nodes(port, all, around.nodes.size()); !s) return s;
  }
  for (const Workload& w : translation.workloads) {
    // The program that listens may be the container that is replaced.
    if (w.ports.empty() || used.on_host.count(w.service) != 0 || !may_run_here(w, around.nodes))
      continue;
    for (const PublishedPort& port : w.ports) {
      bool has_it = std::any_of(used.own.begin(), used.own.end(),
                                [&](const PublishedPort& own) { return covers_port(own, port); });
      if (has_it || is_assigned(port, around) || !is_bound_here(port)) continue;
      if (port.protocol == "TCP" && around.ingress_ports.contains(port.number))
        return Error(Code::kConflict,
                     fmt::format("{}: {} can't publish the port {}/tcp: Kubus serves Ingresses on "
                                 "it. Give the service a domain with `x-kubus-domain: HOST`, or "
                                 "publish another port; nothing was changed",
                                 port.place, port.owner, port.number));
      return Error(Code::kConflict,
                   fmt::format("{}: {} can't publish the port {}/{}: a program of this machine "
                               "listens on it. Stop that program, or publish another port; nothing "
                               "was changed",
                               port.place, port.owner, port.number, to_lower(port.protocol)));
    }
  }
  return {};
}

Status check_ports(Session& session, const Translation& translation, PortSurroundings around) {
  if (std::all_of(translation.workloads.begin(), translation.workloads.end(),
                  [](const Workload& w) { return w.ports.empty(); }))
    return {};
  for (auto [resource, out] :
       {std::pair("nodes", &around.nodes), std::pair("pods", &around.pods)}) {
    const schema::KindInfo& kind = schema::builtin_kind("", resource);
    auto page = session.list_all(kind, "", kind.namespaced ? "" : guests::kOtherNodes, "");
    if (!page && kind.namespaced) page = session.list_all(kind, around.ns, "", "");
    if (!page && page.error().code != Code::kForbidden) return page.error();
    if (!page) continue;
    for (const Object& object : page->items) out->push_back(codec::to_value(kind, object.bytes()));
  }
  if (!session.is_remote()) {
    if (auto config = read_config(session.layout()); config && config->ingress)
      around.ingress_ports = {config->ingress_http_port, config->ingress_https_port};
  }
  if (Status s = check_ports(translation, around); !s) return s;
  if (Status s = check_owners(session, translation, around); !s) return s;
  if (session.is_remote()) warn_of_web_ports(translation);
  return {};
}

}  // namespace kubus::cli::compose
