// The only code that deletes the files of a volume. Blocks.
//
// The control plane's objects can be wrong about the files: a restore turns them back, and a Pod on
// a machine that is cut off runs on after its deletion. So the node also keeps its own record of
// when it last saw a Pod use each directory, in DIR/volumes-in-use.json.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

struct VolumeUsers {
  std::string state_dir;
  std::set<std::string> finished_pods;  // uids; their mounts can outlast their containers
  int64_t now = 0;                      // Unix seconds
};

// Returns the entries of the node's two folders for volumes: the plain one, and the pool's.
std::vector<std::filesystem::path> own_directories(const std::string& state_dir);

// Records the present time for each directory that a Pod has mounted.
Status record_volume_use(const VolumeUsers& users);

struct VolumeDeletion {
  std::string directory;        // from own_directory(); "": there is none
  int64_t waiting_seconds = 0;  // after the last use and after the restore
  int64_t restored_at = 0;      // of the cluster, in Unix seconds
};
// Deletes the directory with all data, unless a Pod uses it or the waiting time hasn't passed.
// Returns the seconds after which to try again; 0: it is gone.
Result<int64_t> delete_volume_files(const VolumeUsers& users, const VolumeDeletion& deletion);

// Whether the directory is among the views of a Pod's volumes.
bool has_view_of(const std::string& pod_dir, const std::string& directory);

}  // namespace kubus::kubelet
