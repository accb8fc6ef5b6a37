// The cgroup controllers of this machine, in version 1 or 2.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace kubus {

inline constexpr const char* kCgroups = "/sys/fs/cgroup";

struct Cgroups {
  bool unified = false;  // version 2
  std::set<std::string> controllers;

  // False if nothing is mounted: a runtime in another mount namespace may have the controller.
  bool lacks_memory() const { return !controllers.empty() && !controllers.contains("memory"); }
  // Returns the directory of a hierarchy that has all containers.
  std::string hierarchy(const std::string& mount = kCgroups) const {
    return unified ? mount : mount + (lacks_memory() ? "/cpuacct" : "/memory");
  }
};

// `mount`: where the kernel's cgroups are mounted.
Cgroups find_controllers(const std::string& mount = kCgroups);

// Returns the container id in a cgroup's name, or in a process's cgroup file; "" if it has none.
std::string container_id_in(const std::string& cgroups);
// Returns the cgroups of these containers, by id: "/k8s.io/ID". Runtimes differ in where they
// create them.
std::map<std::string, std::string> find_containers(const std::string& hierarchy,
                                                   const std::set<std::string>& ids);

// Stands in for the memory controller's figures. Files that several processes map count for each.
struct ResidentMemory {
  uint64_t bytes = 0, anonymous_bytes = 0;
};
// Returns the sum for the processes of the cgroup in that directory.
ResidentMemory resident_memory(const std::string& cgroup);

}  // namespace kubus
