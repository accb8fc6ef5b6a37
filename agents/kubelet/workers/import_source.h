// Shows containerd the node's server of imported images, but only during pulls that may need it.
// containerd 2 reports that server's "not found" in place of a registry's refused password or
// untrusted certificate. Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "agents/kubelet/workers/configs.h"
#include "bus/ports/ports.h"

namespace kubus::kubelet {

class ImportSource {
 public:
  // Hides the server, which an interrupted pull may have left in the files.
  ImportSource(bus::Log& log, const ImageOptions& options);

  bool is_used() const { return !registries_dir_.empty(); }
  // False until the server has started for the first time.
  bool is_known() const;
  // containerd asks the server first for as long as one of the results exists.
  std::shared_ptr<void> offer();

 private:
  bus::Log& log_;
  std::string registries_dir_, host_file_;
  std::weak_ptr<void> offered_;
};

}  // namespace kubus::kubelet
