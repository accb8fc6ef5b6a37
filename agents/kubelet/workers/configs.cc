#include "agents/kubelet/workers/configs.h"

#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/pod_cgroup.h"
#include "agents/kubelet/pods/pod_level.h"
#include "agents/kubelet/pods/pod_options.h"
#include "agents/kubelet/pods/resize.h"
#include "agents/kubelet/pods/security.h"
#include "agents/kubelet/volumes/volumes.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kubelet {
namespace {

using core::v1::Container;
using core::v1::PodSpec;

constexpr const char* kHosts = "/etc/hosts";

Labels labels_of(const Object& pod, const Identity& identity) {
  Labels out = identity.labels();
  out[kPodName] = pod.name();
  out[kPodNamespace] = pod.ns();
  out[kPodUid] = pod.uid();
  return out;
}

std::string grace_of(const PodSpec& spec) {
  return std::to_string(spec.termination_grace_period_seconds().value_or(30));
}

bool privileged(const Container& c) {
  return c.security_context() && c.security_context()->privileged().value_or(false);
}

// Returns the value of the annotation kRole.
std::string role_of(const Object& pod, const Container& c) {
  const auto* inits = pod.as<core::v1::Pod>()->spec()->init_containers();
  if (inits && std::find(inits->begin(), inits->end(), &c) != inits->end())
    return text_of(c.restart_policy()) == "Always" ? "sidecar" : "init";
  const auto* owners = pod.meta().owner_references();
  bool job = owners && std::any_of(owners->begin(), owners->end(), [](const auto* owner) {
               return text_of(owner->kind()) == "Job";
             });
  return job ? "job" : "";
}

bool is_mounted(const std::vector<Mount>& mounts, const std::string& path) {
  return std::any_of(mounts.begin(), mounts.end(),
                     [&](const Mount& m) { return m.container_path == path; });
}

// The Pod's own variables and mounts take precedence.
void add_devices(const DeviceGrant& grant, ContainerConfig* out) {
  for (const auto& variable : grant.parts.environment) {
    bool set = std::any_of(out->environment.begin(), out->environment.end(),
                           [&](const auto& e) { return e.first == variable.first; });
    if (!set) out->environment.push_back(variable);
  }
  for (const Mount& mount : grant.parts.mounts) {
    if (!is_mounted(out->mounts, mount.container_path)) out->mounts.push_back(mount);
  }
  out->devices = grant.parts.devices;
  out->cdi_devices = grant.parts.cdi_devices;
  out->annotations.insert(grant.parts.annotations.begin(), grant.parts.annotations.end());
  out->annotations[kDevices] = device_text(grant.ids);
}

Status check_mounts(const std::vector<Mount>& mounts, const Security& security) {
  for (const Mount& m : mounts) {
    if (m.propagation == Mount::Propagation::kBidirectional && !security.privileged)
      return Error(Code::kInvalid, "mountPropagation Bidirectional at " + m.container_path +
                                       " is for privileged containers only");
  }
  return {};
}

}  // namespace

void add_host_ports(const Container& c, std::vector<PortMapping>* out) {
  if (!c.ports()) return;
  for (const auto* p : *c.ports()) {
    if (p->host_port().value_or(0) == 0) continue;
    std::string protocol = string_of(p->protocol());
    out->push_back({protocol.empty() ? "TCP" : protocol, p->container_port().value_or(0),
                    *p->host_port(), string_of(p->host_ip())});
  }
}

Status check_host_ports(const SandboxConfig& sandbox, const Identity& identity) {
  for (const PortMapping& port : sandbox.ports) {
    const std::string& at = port.host_ip;
    const bool is_own_address =
        at.empty() || at == "0.0.0.0" || at == "127.0.0.1" || at == identity.address;
    if (is_own_address && port.protocol == "TCP" &&
        std::ranges::count(identity.reserved_ports, port.host_port) > 0) {
      return Error(Code::kInvalid, "hostPort " + std::to_string(port.host_port) +
                                       " is a port of Kubus on this node; choose another one");
    }
  }
  return {};
}

SandboxConfig sandbox_config(const Object& pod, const Identity& identity, uint32_t attempt) {
  const PodSpec& spec = *pod.as<core::v1::Pod>()->spec();
  SandboxConfig out;
  out.name = pod.name();
  out.uid = pod.uid();
  out.ns = pod.ns();
  out.attempt = attempt;
  out.sharing = sharing_of(spec);
  auto hostname = hostname_of(pod, identity.dns);
  if (hostname) out.hostname = *std::move(hostname);
  out.log_directory = identity.log_dir(out.uid);
  if (pod_resources_of(pod)) out.cgroup_parent = pod_cgroup(out.uid);
  out.labels = labels_of(pod, identity);
  if (const auto* said = pod.meta().annotations()) {
    for (const auto* e : *said) out.annotations[e->key()->str()] = string_of(e->value());
  }
  out.annotations[kGrace] = grace_of(spec);
  out.dns = dns_of(pod, identity.dns, identity.node_dns);
  if (const auto* s = spec.security_context(); s && s->sysctls()) {
    for (const auto* entry : *s->sysctls())
      out.sysctls[string_of(entry->name())] = string_of(entry->value());
  }
  if (identity.sysctls.low_ports && !out.sharing.host_network &&
      !out.sysctls.contains("net/ipv4/ip_unprivileged_port_start"))
    out.sysctls.try_emplace("net.ipv4.ip_unprivileged_port_start", "0");
  for (const auto* list : {spec.init_containers(), spec.containers()}) {
    if (!list) continue;
    for (const Container* c : *list) {
      if (!out.sharing.host_network) add_host_ports(*c, &out.ports);
      out.privileged |= privileged(*c);
    }
  }
  return out;
}

std::string termination_path(const Identity& identity, const std::string& uid,
                             const std::string& container, uint32_t attempt) {
  return identity.pod_dir(uid) + "/last-words/" + container + "." + std::to_string(attempt);
}

Result<ContainerConfig> container_config(const ContainerInput& in, const Identity& identity) {
  const PodSpec& spec = *in.pod.as<core::v1::Pod>()->spec();
  const Container* c = container_of(in.pod, in.name);
  if (!c) return Error(Code::kInvalid, "the Pod has no container " + in.name);
  auto file = [&](const std::string& volume, const std::string& path) -> Result<std::string> {
    auto at = in.volumes.find(volume);
    if (at != in.volumes.end()) return read_below(at->second, path);
    return Error(Code::kInvalid, "the Pod has no volume \"" + volume + "\"");
  };
  auto environment = environment_of(in.pod, *c, in.facts, in.lookup, in.links, file);
  if (!environment) return environment.error();
  auto mounts = mounts_of(in.pod, *c, in.volumes, *environment);
  if (!mounts) return mounts.error();
  auto security = security_of(spec, *c, in.image, identity.state_dir + "/seccomp");
  if (!security) return security.error();
  if (Status s = check_mounts(*mounts, *security); !s) return s.error();
  ContainerConfig out;
  out.name = in.name;
  out.attempt = in.attempt;
  out.image = in.image.id;
  out.image_name = string_of(c->image());
  out.environment = *std::move(environment);
  out.command = expand_all(strings_of(c->command()), out.environment);
  out.args = expand_all(strings_of(c->args()), out.environment);
  out.working_dir = string_of(c->working_dir());
  out.mounts = *std::move(mounts);
  if (!is_mounted(out.mounts, kHosts))
    out.mounts.push_back({kHosts, identity.hosts_path(std::string(in.pod.uid()))});
  std::string words = string_of(c->termination_message_path());
  if (!words.empty())
    out.mounts.push_back(
        {words, termination_path(identity, std::string(in.pod.uid()), in.name, in.attempt)});
  out.labels = labels_of(in.pod, identity);
  out.labels[kContainerName] = in.name;
  out.annotations[kStreak] = std::to_string(in.streak);
  out.annotations[kGrace] = grace_of(spec);
  out.annotations[kImage] = out.image_name;
  std::string role = role_of(in.pod, *c);
  if (!role.empty()) out.annotations[kRole] = role;
  if (role == "init") out.annotations[kFailsOnOom] = "true";
  out.annotations[kResources] = with_pod_level(in.pod, resources_text(*c));
  if (c->lifecycle() && c->lifecycle()->stop_signal())
    out.annotations[kStopSignal] = string_of(c->lifecycle()->stop_signal());
  out.log_path = in.name + "/" + std::to_string(in.attempt) + ".log";
  out.stdin_open = c->stdin().value_or(false);
  out.stdin_once = c->stdin_once().value_or(false);
  out.tty = c->tty().value_or(false);
  out.resources = resources_of(in.pod, *c, identity.memory_bytes);
  auto huge_pages = huge_page_limits(*c, identity.huge_pages);
  if (!huge_pages) return huge_pages.error();
  out.resources.huge_page_bytes = *std::move(huge_pages);
  if (in.devices) add_devices(*in.devices, &out);
  add_volume_devices(in.pod, *c, in.volumes, &out.devices);
  out.security = *std::move(security);
  out.security.sharing.pid_of = in.target;
  apply_pod_options(in.pod, *c, &out);
  return out;
}

}  // namespace kubus::kubelet
