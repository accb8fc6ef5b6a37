// The port through which a kubelet takes snapshots. Adapters: btrfs with the cgroup freezer, and
// fake_subvolumes.h. All calls block; pool/btrfs.h has their contracts.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {

class Subvolumes {
 public:
  virtual ~Subvolumes() = default;

  // Fails if the snapshot would lack files.
  virtual Status create_snapshot(const std::string& subvolume, const std::string& path) = 0;
  virtual Status create_clone(const std::string& snapshot, const std::string& path,
                              int64_t quota_bytes) = 0;
  // For the rounds of a standby.
  virtual Status create_folder(const std::string& path) { return make_directories(path, 0700); }
  virtual Status remove(const std::string& subvolume) = 0;
  virtual Status sync(const std::string& pool) = 0;
  virtual void await_deletions(const std::string& pool) = 0;
  virtual bool has_changed(const std::string& subvolume, const std::string& snapshot) = 0;
  virtual Result<int64_t> referenced_bytes(const std::string& subvolume) = 0;
  virtual Result<int64_t> exclusive_bytes(const std::string& subvolume) = 0;
  virtual Result<btrfs::Space> space_of(const std::string& pool) = 0;
  // Reads a snapshot. The result is equal for two that agree in all that `btrfs send` carries.
  virtual Result<std::string> digest(const std::string& snapshot) = 0;
  // See freezer.h.
  virtual Status while_frozen(const std::set<std::string>& containers,
                              const std::function<Status()>& work) = 0;
};

// Also thaws the containers that an earlier kubelet with this directory has left frozen.
std::shared_ptr<Subvolumes> make_btrfs_subvolumes(const std::string& state_dir);

}  // namespace kubus::kubelet
