// Facts about this machine: names, system, size. Reads files of the kernel and the system.
#pragma once

#include <cstdint>
#include <string>

#include "agents/kubelet/devices/huge_pages.h"
#include "services/common/kinds/nodes/node_settings.h"

namespace kubus::kubelet {

struct Machine {
  std::string hostname, kernel, os_image, machine_id, system_uuid, boot_id;
  std::string architecture;  // in the notation of images: "amd64"
  int cpus = 1;
  int64_t memory_bytes = 0;
  int64_t disk_bytes = 0;  // of the file system that holds the state directory
  HugePages huge_pages = {};
  std::string os = "linux";  // simulated nodes may have "windows"
  // Chosen by its owner.
  int max_pods = nodes::kUsualMaxPods;
  nodes::Reserved reserved = {};
};

// What Pods can use; the rest is reserved for the system and the kubelet: by default 5 % of the
// CPUs and of the memory (100 MiB to 1 GiB), and 10 % of the disk.
int64_t allocatable_cpu_milli(const Machine& machine);
int64_t allocatable_memory_bytes(const Machine& machine);
int64_t allocatable_disk_bytes(const Machine& machine);
// kBadRequest names a chosen reservation that leaves nothing for Pods.
Status check_reserved(const Machine& machine);

// Fields that can't be read stay empty or 0.
Machine read_machine(const std::string& state_dir);

}  // namespace kubus::kubelet
