// The sandbox and container configurations for the runtime. Pure.
#pragma once

#include <map>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/devices/device_grant.h"
#include "agents/kubelet/pods/environment.h"
#include "agents/kubelet/pods/identity.h"
#include "agents/kubelet/pods/network.h"
#include "agents/kubelet/pods/plan.h"
#include "agents/kubelet/pods/references.h"

namespace kubus::kubelet {

// Appends the ports of the container that have a hostPort.
void add_host_ports(const core::v1::Container& container, std::vector<PortMapping>* out);
SandboxConfig sandbox_config(const Object& pod, const Identity& identity, uint32_t attempt);
// kInvalid: a hostPort would get the connections to a reserved port of the machine.
Status check_host_ports(const SandboxConfig& sandbox, const Identity& identity);

// kInvalid, kNotFound: the container can't be created as specified, with the reason.
struct ContainerInput {
  const Object& pod;
  std::string name;
  Image image;
  uint32_t attempt = 0;
  int streak = 0;
  const PodFacts& facts;
  const Lookup& lookup;
  const std::map<std::string, std::string>& volumes;  // host path by volume name
  const Environment& links;                           // of Services
  const DeviceGrant* devices = nullptr;               // null: none
  std::string target;  // the container in the runtime whose process namespace it joins; "" : none
};
Result<ContainerConfig> container_config(const ContainerInput& input, const Identity& identity);
// The file that is mounted as the container's termination log.
std::string termination_path(const Identity& identity, const std::string& uid,
                             const std::string& container, uint32_t attempt);

}  // namespace kubus::kubelet
