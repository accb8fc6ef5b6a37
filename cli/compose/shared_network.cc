// The containers of a Pod: a service, and those with `network_mode: service:NAME` as its guests.
#include <algorithm>

#include "cli/compose/selecting.h"
#include "cli/compose/service.h"
#include "cli/compose/shape.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

std::string host_of_network(const Project& project, const Node& service) {
  std::string_view mode = service.text_of("network_mode");
  if (mode.find(':') == std::string_view::npos || mode.ends_with(':')) return "";
  for (const auto& [name, other] : project.services().members) {
    bool named = mode == "service:" + name ||
                 mode == "container:" + std::string(other.text_of("container_name"));
    if (named && other.text_of("network_mode").find(':') == std::string_view::npos)
      return service_name(name);
  }
  return "";
}

// Exchanges what belongs to the Pod and not to one container.
void swap_pod(Service& a, Service& b) {
  std::swap(a.pod, b.pod);
  std::swap(a.volumes, b.volumes);
  std::swap(a.annotations, b.annotations);
  std::swap(a.aliases, b.aliases);
  std::swap(a.ports, b.ports);
  std::swap(a.published, b.published);
  std::swap(a.paths, b.paths);
  std::swap(a.objects, b.objects);
  std::swap(a.disposable, b.disposable);
  std::swap(a.writes, b.writes);
}

bool waits_for_health(const Service& guest, const Service& host) {
  const Node* all = guest.node.find("depends_on");
  return all != nullptr && std::ranges::any_of(all->members, [&](const auto& one) {
           return service_name(one.first) == host.name &&
                  one.second.text_of("condition") == "service_healthy";
         });
}

json::object container_of(Service& s, Service& host) {
  s.container["name"] = s.name;
  set_variables(s, host);
  if (!s.mounts.empty()) s.container["volumeMounts"] = s.mounts;
  return s.container;
}

}  // namespace

std::string pod_service(const Project& project, const std::string& service) {
  for (const auto& [name, node] : project.services().members) {
    if (node.find("network_mode") == nullptr || service_name(name) != service) continue;
    if (std::string host = host_of_network(project, node); !host.empty()) return host;
  }
  return service;
}

const json::object& running_workload(const Project& project, const std::string& service) {
  static const json::object kNone;
  auto found = project.facts.workloads.find(pod_service(project, service));
  return found == project.facts.workloads.end() ? kNone : found->second;
}

Format format_of(const Project& project, const std::string& service) {
  if (project.earlier_services.contains(pod_service(project, service))) return Format::kPlain;
  const json::object& workload = running_workload(project, service);
  return workload.empty() ? project.facts.format : format_in(workload);
}

void add_guests(Service& host) {
  for (const auto& [name, node] : host.project.services().members) {
    Report ignored;  // translate() reports the shape of each service
    if (host_of_network(host.project, node) != host.name ||
        !check_service_shape(node, name, &ignored))
      continue;
    Service guest{host.project, host.report, node, service_name(name)};
    swap_pod(host, guest);
    guest.replicas = host.replicas;
    if (const Node* schedule = node.find(kScheduleField))
      host.report.error(*schedule, "a service that shares a network can't have a schedule");
    guest.add_alias(node, name);
    translate_fields(guest);
    swap_pod(host, guest);
    if (const Node* resources = member(node.find("deploy"), "resources"))
      set_resources(guest, *resources);
    if (node.find("scale") != nullptr || member(node.find("deploy"), "replicas") != nullptr ||
        member(node.find("deploy"), "placement") != nullptr)
      host.report.note(node, name + " has the replicas and the placement of " + host.name);
    host.exposed.merge(guest.exposed);
    host.domains.insert(guest.domains.begin(), guest.domains.end());
    host.guests.push_back(std::move(guest));
  }
  if (!host.guests.empty() && host.annotations.contains(containers::kUserName))
    host.report.error(host.node, "in services that share a network, `user` must be a number");
}

void set_containers(Service& host) {
  json::object own = container_of(host, host);
  json::array containers;
  // Nothing may send before a VPN is up. The others wait for the startup probe of a sidecar.
  if (own.contains("readinessProbe") && std::ranges::any_of(host.guests, [&](const Service& g) {
        return waits_for_health(g, host);
      })) {
    json::object probe = own["readinessProbe"].as_object();
    probe["periodSeconds"] = 1;
    probe["failureThreshold"] = INT32_MAX;
    own["startupProbe"] = std::move(probe);
    own["restartPolicy"] = "Always";
    make_array(host.pod, "initContainers").emplace_back(std::move(own));
  } else {
    containers.emplace_back(std::move(own));
  }
  for (Service& guest : host.guests) containers.emplace_back(container_of(guest, host));
  if (!host.ports.empty()) containers[0].as_object()["ports"] = host.ports;
  host.pod["containers"] = std::move(containers);
}

}  // namespace kubus::cli::compose
