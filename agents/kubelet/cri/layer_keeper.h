// Keeps containers from running on image layers that aren't on the disk.
//
// containerd syncs its downloads and its database, but not the files that it unpacks. After a power
// cut, a layer can count as unpacked although its files are empty. So the kubelet syncs new layers
// before the first container of an image starts, and then lists them in a file. At its next start
// it removes the layers that aren't listed. containerd unpacks them again from its downloads when a
// container needs them, without a registry.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace grpc {
class Channel;
}

namespace kubus::kubelet {

struct LayerOptions {
  bus::Ports ports;
  std::string socket;  // the runtime's
  std::string file;    // the list of synced layers
  // Somebody else's containerd may have other users, so nothing is removed there.
  bool is_own_runtime = false;
};

// Loop thread only. With another runtime than containerd it does nothing.
class LayerKeeper {
 public:
  LayerKeeper(const std::shared_ptr<grpc::Channel>& channel, const LayerOptions& options);

  // Calls `done` once the doubtful layers are removed; at once if an earlier call has done that.
  // An error means that the runtime doesn't answer.
  void recover(std::function<void(Status)> done);
  // Calls `done` once the unpacked image with this id is synced; at once if it has been before. A
  // failure is only logged, because it leaves the layers out of the list. Call it after recover().
  void sync(const std::string& image, std::function<void()> done);
  // Drops the marks of all other images: if one returns, it is unpacked again.
  void keep_only(const std::vector<Image>& present);

 private:
  class Disk;

  void on_recovered(const Result<std::set<std::string>>& synced_images);

  bus::Ports ports_;
  std::shared_ptr<Disk> disk_;  // jobs may outlive the keeper
  bool has_recovered_ = false;
  std::vector<std::function<void(Status)>> waiting_;  // for the recovery
  std::set<std::string> synced_images_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
