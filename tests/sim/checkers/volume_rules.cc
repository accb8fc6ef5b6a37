#include "tests/sim/checkers/volume_rules.h"

#include <fmt/format.h>

#include <filesystem>
#include <set>

#include "agents/kubelet/storage/moves/marks.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/storage.h"
#include "tests/sim/cluster/volumes.h"

namespace kubus::sim {

VolumeRules::VolumeRules(Cluster& cluster, Chronicle& chronicle, Story& story)
    : cluster_(cluster), chronicle_(chronicle), story_(story) {
  cluster_.on_containers = [this] { write(); };
}

void VolumeRules::write() {
  std::map<std::string, std::pair<std::string, std::string>> used;  // machine and path, by claim
  for (const auto& machine : cluster_.machines()) {
    for (const auto& [id, container] : machine->runtime->containers()) {
      if (container.state != kubelet::ContainerState::kRunning) continue;
      for (const kubelet::Mount& mount : machine->runtime->configs().at(container.name).mounts) {
        if (!mount.container_path.starts_with(kClaimsPath)) continue;
        std::string claim = mount.container_path.substr(kClaimsPath.size());
        const auto& first = used.try_emplace(claim, machine->name, mount.host_path).first->second;
        if (first.second != mount.host_path)
          story_.wrong("two writers", fmt::format("{} is used on {} and on {}", claim, first.first,
                                                  machine->name));
        write_to(claim, *machine, mount.host_path);
      }
    }
  }
}

void VolumeRules::write_to(const std::string& claim, const Machine& machine,
                           const std::string& directory) {
  std::string& last = acknowledged_[claim];
  if (std::string found = read_or_empty(directory + kDataFile); found != last)
    return story_.wrong("lost writes",
                        fmt::format(R"({} has "{}" on {}, but "{}" was acknowledged)", claim, found,
                                    machine.name, last));
  last = fmt::format("write {}", ++writes_);
  if (!write_in_place(directory + kDataFile, last))
    story_.wrong("lost writes", claim + " has no directory on " + machine.name);
  story_.count("writes to volumes");
}

std::string VolumeRules::untidy() const {
  for (const auto& machine : cluster_.machines()) {
    for (const auto& [volume, mark] : machine->marks) {
      if (mark.find(kubelet::kOutdatedMark) == mark.npos)
        return machine->name + " still has the mark " + mark;
    }
    std::set<std::string> found;
    std::error_code code;
    for (const auto& entry : std::filesystem::directory_iterator(volume_path(*machine, ""), code))
      found.insert(entry.path().filename());
    for (const Object& volume : chronicle_.all("persistentvolumes")) {
      std::string name(volume.name());
      if (volume.label(storage::kHostname) != machine->name) continue;
      if (found.erase(name) == 0 || !exists(volume_path(*machine, name) + kDataFile))
        return machine->name + " lacks the files of " + name;
    }
    if (!found.empty()) return machine->name + " has " + *found.begin() + " without a volume";
  }
  return "";
}

}  // namespace kubus::sim
