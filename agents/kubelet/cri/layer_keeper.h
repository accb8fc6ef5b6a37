// Keeps containers from running on image layers that aren't on the disk.
//
// containerd syncs its downloads and its database, but not the files that it unpacks. After a power
// cut, a layer can count as unpacked although its files are empty. So the kubelet syncs new layers
// before a container starts on them, and then lists them in a file. At its next start it removes
// the layers that aren't listed. containerd unpacks them again from its downloads when a container
// needs them, without a registry.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/result.h"

namespace grpc {
class Channel;
}

namespace kubus::kubelet {

struct LayerOptions {
  bus::Workers& workers;
  bus::Log& log;
  std::string socket;  // the runtime's
  std::string file;    // the list of synced layers
  // Somebody else's containerd may have other users, so nothing is removed there.
  bool is_own_runtime = false;
};

// Loop thread only. With another runtime than containerd it does nothing.
class LayerKeeper {
 public:
  using Done = std::function<void(Status)>;

  LayerKeeper(const std::shared_ptr<grpc::Channel>& channel, const LayerOptions& options);

  // Calls `done` once the doubtful layers are removed; at once if an earlier call has done that.
  // An error means that the runtime doesn't answer.
  void recover(Done done);
  // Calls `done` once the layers of this container or sandbox are synced; "": all layers. A failure
  // is only logged, because it leaves the layers out of the list. Needs a successful recover().
  void sync(const std::string& id, std::function<void()> done);

 private:
  class Disk;

  void on_recovered(const Result<size_t>& removed);

  bus::Workers& workers_;
  bus::Log& log_;
  std::shared_ptr<Disk> disk_;  // jobs may outlive the keeper
  bool has_recovered_ = false;
  std::vector<Done> waiting_;  // for the recovery
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
