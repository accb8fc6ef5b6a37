// Reads what containers use from their cgroups, version 1 or 2. Blocks: call it on a worker thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace kubus::kubelet {

// Numbers by name.
using Counts = std::map<std::string, uint64_t, std::less<>>;

struct CgroupStats {
  std::string path;  // below the root of the hierarchy: "/k8s.io/ID"
  int64_t pid = 0;   // of one of its processes; 0: it has none
  uint64_t cpu_ns = 0, user_ns = 0, system_ns = 0;
  uint64_t periods = 0, throttled_periods = 0, throttled_ns = 0;
  uint64_t period_us = 0, quota_us = 0, shares = 0;  // quota 0: none
  uint64_t memory = 0, working_set = 0, rss = 0, cache = 0, mapped = 0, swap = 0, peak = 0;
  uint64_t memory_limit = 0;  // 0: none
  uint64_t limit_hits = 0, oom_kills = 0, faults = 0, major_faults = 0;
  uint64_t processes = 0, threads = 0;
  std::map<std::string, Counts> disks;  // by "MAJOR:MINOR": rbytes, wbytes, rios, wios
  // The time that "some" or all ("full") processes have waited, in µs. Only version 2 reports it.
  Counts cpu_pressure = {}, memory_pressure = {}, io_pressure = {};
};

// Returns the statistics of the cgroups whose names contain one of the container ids, by id.
// Runtimes differ in where they create them. `root`: where the kernel's cgroups are mounted.
std::map<std::string, CgroupStats> read_cgroups(const std::string& root,
                                                const std::set<std::string>& ids);

struct Traffic {
  uint64_t bytes = 0, packets = 0, errors = 0, dropped = 0;
};
struct InterfaceStats {
  Traffic received, sent;
};
using Interfaces = std::map<std::string, InterfaceStats>;
// Reads a file like /proc/PID/net/dev: up to 32 interfaces, without loopback and veth pairs.
Interfaces read_interfaces(const std::string& file);

}  // namespace kubus::kubelet
