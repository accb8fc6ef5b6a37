// Facts about this machine: names, system, size. Reads files of the kernel and the system.
#pragma once

#include <cstdint>
#include <string>

#include "agents/kubelet/node/huge_pages.h"

namespace kubus::kubelet {

constexpr int kMaxPods = 110;

struct Machine {
  std::string hostname, kernel, os_image, machine_id, system_uuid, boot_id;
  std::string architecture;  // in the notation of images: "amd64"
  int cpus = 1;
  int64_t memory_bytes = 0;
  int64_t disk_bytes = 0;  // of the file system that holds the state directory
  HugePages huge_pages = {};
  std::string os = "linux";  // simulated nodes may have "windows"
};

// What Pods can use; the rest is reserved for the system and the kubelet: 5 % of the CPUs and of
// the memory (100 MiB to 1 GiB).
int64_t allocatable_cpu_milli(const Machine& machine);
int64_t allocatable_memory_bytes(const Machine& machine);

// Fields that can't be read stay empty or 0.
Machine read_machine(const std::string& state_dir);

}  // namespace kubus::kubelet
