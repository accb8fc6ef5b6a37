// What machines need for moves of volumes. A volume is a directory of the kubelet with one file.
#pragma once

#include <memory>
#include <string>

#include "agents/kubelet/storage/moves/move_files.h"
#include "tests/sim/cluster/cluster.h"

namespace kubus::sim {

inline constexpr const char* kDataFile = "/rows";

// `directory`: as MoveFiles names it.
inline std::string volume_path(const Machine& machine, const std::string& directory) {
  return kubelet::path_of_directory(machine.directory, directory);
}

// Returns the port for one run of the machine's kubelet, in place of rsync. A pass takes up to two
// seconds, and needs the cables of both machines. Only a complete last pass leaves a usable file.
// The streams of rounds can also break, and answers can be lost: see Cluster::strikes().
// A question can arrive after later ones and after its asker has given up or died, but only at the
// kubelet that ran when it was sent.
std::shared_ptr<kubelet::MoveFiles> make_move_files(Cluster& cluster, Machine& machine,
                                                    bus::Ports ports);

// Returns a runtime whose containers take up to three seconds to stop. It calls
// Cluster::on_containers after each start and before each stop.
std::unique_ptr<kubelet::FakeRuntime> make_slow_runtime(Cluster& cluster, Machine& machine);

}  // namespace kubus::sim
